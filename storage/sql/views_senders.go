package sql

import (
	"context"
	"maps"
	"slices"

	"trivet/internal/base/unicode15"
	"trivet/storage/mailbox"
)

// A query that groups or orders the view message by from_address, and needs no other column, gets
// its rows in that order. Counting the messages of each sender is much quicker than sorting them.

// sortedColumn is the column of the view message that can be read in order.
const sortedColumn = "from_address"

// minSenders is how many senders a pass counts even if the statement has no memory left.
const minSenders = 1024

// senderScan returns a row for each message, ordered by sender. If the senders do not fit in
// memory, it takes several passes, each for the lowest addresses that remain.
type senderScan struct {
	v *viewer
	q viewQuery

	from, below string // the addresses of this pass; below is empty if it has all the rest
	counts      map[string]int64
	bytes       int      // reserved for counts
	left        []string // the keys of counts that have rows left, ascending

	page []record
	rows int64 // returned so far
}

// senderRow is a row that has only the sortedColumn.
type senderRow struct{ address SQLValue }

func (r *senderRow) value(int) (SQLValue, error) { return r.address, nil }

func (v *viewer) senders(ctx context.Context, q viewQuery) (pages, error) {
	s := &senderScan{v: v, q: q}
	return s.next, s.count(ctx)
}

// next returns some rows of the next sender.
func (s *senderScan) next(ctx context.Context) ([]record, error) {
	if len(s.left) == 0 {
		s.v.release(s.bytes)
		s.bytes = 0
		if s.below == "" {
			return nil, nil
		}
		if err := s.count(ctx); err != nil || len(s.left) == 0 {
			return nil, err
		}
	}

	address := s.left[0]
	row := &senderRow{orNull(address)}
	s.page = s.page[:0]
	for range min(s.counts[address], viewPage) {
		s.rows++
		s.page = append(s.page, record{s.rows, row})
	}

	s.counts[address] -= int64(len(s.page))
	if s.counts[address] == 0 {
		s.left = s.left[1:]
	}
	return s.page, ctx.Err()
}

// count makes the next pass over the messages.
func (s *senderScan) count(ctx context.Context) error {
	s.from, s.below = s.below, ""
	s.counts = map[string]int64{}

	scan, err := s.v.newItemScan(ctx, s.q, nil, mailbox.FieldEnvelope)
	if err != nil {
		return err
	}

	for {
		items, err := scan.next(ctx)
		if err != nil || len(items) == 0 {
			s.left = slices.Sorted(maps.Keys(s.counts))
			return err
		}

		for i := range items {
			author, err := items[i].author()
			if err != nil {
				return err
			}
			s.add(unicode15.Lower(author.Address))
		}
	}
}

// add counts a message, if its sender belongs to this pass.
func (s *senderScan) add(address string) {
	if s.from != "" && address < s.from || s.below != "" && address >= s.below {
		return
	}

	known := len(s.counts)
	s.counts[address]++
	if len(s.counts) == known {
		return
	}

	if size := rowBytes + len(address); s.v.reserveSpare(size) {
		s.bytes += size
	} else if known >= minSenders {
		s.halve()
	}
}

// halve leaves the upper half of the addresses to a later pass.
func (s *senderScan) halve() {
	later := slices.Sorted(maps.Keys(s.counts))[len(s.counts)/2:]
	s.below = later[0]
	for _, address := range later {
		delete(s.counts, address)
		size := min(s.bytes, rowBytes+len(address))
		s.v.release(size)
		s.bytes -= size
	}
}
