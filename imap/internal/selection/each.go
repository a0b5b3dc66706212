package selection

import (
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/storage"
)

// How many rows are read from storage before they are written to the client: enough to make the
// reading cheap, few enough to keep a session's memory small. Envelopes and structures of hostile
// messages can be large.
const (
	batchSize     = 500 // rows per batch with only flags, dates and sizes
	largeRowBatch = 100 // rows per batch with envelopes or body structures
)

// Each calls f for the messages that still exist, by ascending sequence number. f may write to the
// client: nothing of the database is held while it runs. One batch of rows is in memory at most.
func (s *Selection) Each(numbers []wire.Range, fields storage.Fields,
	f func(n uint32, it *storage.Item) error) error {
	return s.EachOf(s.View, numbers, fields, f)
}

// EachOf is like Each, for a view that is not that of the selected mailbox.
func (s *Selection) EachOf(v *View, numbers []wire.Range, fields storage.Fields,
	f func(n uint32, it *storage.Item) error) error {
	return s.EachIn(s.eachBatch, v, numbers, fields, f)
}

// batches is eachBatch or eachBatchDown.
type batches func(v *View, numbers []wire.Range, fields storage.Fields, f func(items []storage.Item) error) error

// Walk returns the batch iterator for ascending or descending order.
func (s *Selection) Walk(descending bool) batches {
	if descending {
		return s.eachBatchDown
	}
	return s.eachBatch
}

// EachIn is like EachOf, in the order of walk.
func (s *Selection) EachIn(walk batches, v *View, numbers []wire.Range, fields storage.Fields,
	f func(n uint32, it *storage.Item) error) error {
	next := uint32(0)
	return walk(v, numbers, fields, func(items []storage.Item) error {
		for i := range items {
			n := v.sequenceNear(items[i].UID, next)
			next = n + 1
			if n == 0 {
				continue
			}
			if err := f(n, &items[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

// eachBatch is like EachOf, a batch at a time. The memory of one is used for the next.
func (s *Selection) eachBatch(v *View, numbers []wire.Range, fields storage.Fields,
	f func(items []storage.Item) error) error {
	uids := v.UIDRanges(numbers)
	items := make([]storage.Item, 0, min(command.Count(numbers), batchOf(fields)))
	for len(uids) > 0 {
		var err error
		items, err = s.items(items, v, uids, fields)
		if err != nil || len(items) == 0 {
			return err
		}
		if err := f(items); err != nil {
			return err
		}
		uids = behind(uids, items[len(items)-1].UID)
	}
	return nil
}

// batchOf returns the number of rows to read at once for fields.
func batchOf(fields storage.Fields) int {
	if fields != 0 {
		return largeRowBatch
	}
	return batchSize
}

// items reads the next batch, into the memory of the last one.
func (s *Selection) items(last []storage.Item, v *View, uids []storage.Range,
	fields storage.Fields) ([]storage.Item, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	return s.store.AppendItems(ctx, last, v.Mailbox.ID, uids, fields, batchOf(fields))
}

// behind returns the part of ascending ranges after uid.
func behind(uids []storage.Range, uid uint32) []storage.Range {
	for len(uids) > 0 && uids[0].Last <= uid {
		uids = uids[1:]
	}
	if len(uids) > 0 && uids[0].First <= uid {
		uids[0].First = uid + 1
	}
	return uids
}

// OpenItem opens the content of a message.
func (s *Selection) OpenItem(it *storage.Item) (*storage.Body, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	return s.store.OpenItem(ctx, it)
}

// eachBatchDown is like eachBatch in descending order, which a command that reaches the message
// limit must use (RFC 9738 section 3.1).
func (s *Selection) eachBatchDown(v *View, numbers []wire.Range, fields storage.Fields,
	f func(items []storage.Item) error) error {
	var items []storage.Item
	for left := command.Count(numbers); left > 0; left = command.Count(numbers) {
		size := min(batchOf(fields), left)
		var err error
		items, err = s.items(items, v, v.UIDRanges(command.LastOf(numbers, size)), fields)
		if err != nil {
			return err
		}
		slices.Reverse(items)
		if err := f(items); err != nil {
			return err
		}
		numbers = command.FirstOf(numbers, left-size)
	}
	return nil
}
