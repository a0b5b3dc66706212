package mail

import (
	"context"
	"maps"
	"slices"

	"trivet/storage"
)

// batchSize is the most messages in one command or read. Other writers wait while a command is
// applied.
const batchSize = 1000

// Ref names a message by its place. It becomes invalid when the message is moved.
type Ref struct {
	Mailbox int64
	UID     uint32
}

// Selection returns a selection of this one message.
func (r Ref) Selection() Selection { return Selection{r.Mailbox, []uint32{r.UID}} }

// Selection names messages of one mailbox. Operations skip UIDs that no longer exist.
type Selection struct {
	Mailbox int64
	UIDs    []uint32
}

// Refs returns a reference to each selected message.
func (s Selection) Refs() []Ref {
	refs := make([]Ref, len(s.UIDs))
	for i, uid := range s.UIDs {
		refs[i] = Ref{s.Mailbox, uid}
	}
	return refs
}

// Ranges returns the UIDs as the fewest possible ranges, ascending.
func (s Selection) Ranges() []storage.Range { return toRanges(s.sorted()) }

func (s Selection) sorted() []uint32 {
	if slices.IsSorted(s.UIDs) {
		return s.UIDs
	}
	return slices.Sorted(slices.Values(s.UIDs))
}

// inBatches calls do with the ranges of up to batchSize messages at a time, ascending.
func (s Selection) inBatches(do func([]storage.Range) error) error {
	for batch := range slices.Chunk(s.sorted(), batchSize) {
		if err := do(toRanges(batch)); err != nil {
			return err
		}
	}
	return nil
}

// Group returns one selection for each mailbox that refs name, by mailbox id and without
// duplicates.
func Group(refs []Ref) []Selection {
	uids := map[int64][]uint32{}
	for _, r := range refs {
		uids[r.Mailbox] = append(uids[r.Mailbox], r.UID)
	}
	var selections []Selection
	for _, mailbox := range slices.Sorted(maps.Keys(uids)) {
		slices.Sort(uids[mailbox])
		selections = append(selections, Selection{mailbox, slices.Compact(uids[mailbox])})
	}
	return selections
}

// SelectAll returns all messages of a mailbox, by ascending UID. The UIDs must not be modified.
func (u *User) SelectAll(ctx context.Context, mailbox int64) (Selection, error) {
	if _, err := u.authorize(ctx, mailbox, MayRead); err != nil {
		return Selection{}, err
	}
	return u.service.selectAll(ctx, mailbox)
}

func (s *Service) selectAll(ctx context.Context, mailbox int64) (Selection, error) {
	view, err := s.store.Select(ctx, mailbox)
	return Selection{mailbox, view.UIDs}, err
}

func toRanges(ascending []uint32) []storage.Range {
	var ranges []storage.Range
	for _, uid := range ascending {
		if n := len(ranges); n > 0 && uid-ranges[n-1].Last <= 1 {
			ranges[n-1].Last = uid
		} else {
			ranges = append(ranges, storage.Range{First: uid, Last: uid})
		}
	}
	return ranges
}

// rangesAfter returns the part of ascending ranges that is above a UID. It modifies ranges.
func rangesAfter(ranges []storage.Range, uid uint32) []storage.Range {
	for len(ranges) > 0 && ranges[0].Last <= uid {
		ranges = ranges[1:]
	}
	if len(ranges) > 0 {
		ranges[0].First = max(ranges[0].First, uid+1)
	}
	return ranges
}
