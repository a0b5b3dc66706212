package outbound

import (
	"context"
	"strconv"
	"time"

	"trivet/node/control"
	"trivet/storage"
)

// QueueChange is the request of `queue retry`, `queue hold` and `queue remove`.
type QueueChange struct {
	Change storage.QueueChange  `json:"change"`
	IDs    []string             `json:"ids,omitempty"` // IDs of messages or of single recipients
	Filter *storage.QueueFilter `json:"filter,omitempty"`
	Within string               `json:"within,omitempty"` // for IDs, as in a filter
	// Until spares the messages that were queued later, which a page has not shown.
	Until time.Time `json:"until,omitzero"`
}

// QueueChanged is the result of a [QueueChange].
type QueueChanged struct {
	Recipients int `json:"recipients"` // number of recipients changed
}

// changeQueueHere applies a change to the selected recipients, a page at a time.
func (s *Sender) changeQueueHere(ctx context.Context, in QueueChange) (QueueChanged, error) {
	var out QueueChanged
	if in.Filter != nil {
		return out, s.changeQueuePages(ctx, in, *in.Filter, &out)
	}
	for _, id := range in.IDs {
		f, err := s.queueFilterOf(ctx, id, in.Within)
		if err != nil {
			return out, err
		}
		if err := s.changeQueuePages(ctx, in, f, &out); err != nil {
			return out, err
		}
	}
	return out, nil
}

func (s *Sender) changeQueuePages(
	ctx context.Context, in QueueChange, f storage.QueueFilter, out *QueueChanged,
) error {
	for {
		page, err := s.Store.ListQueue(ctx, f)
		if err != nil || len(page) == 0 {
			return err
		}
		var ids []int64
		for _, e := range page {
			f.After = max(f.After, e.ID)
			if in.Until.IsZero() || !e.Message.Created.After(in.Until) {
				ids = append(ids, e.ID)
			}
		}
		if len(ids) == 0 {
			continue
		}

		done, err := s.Store.ChangeQueue(ctx, in.Change, ids)
		out.Recipients += done
		if err != nil {
			return err
		}
	}
}

// queueFilterOf returns the filter for a message ID or a recipient ID. The two kinds of ID never
// collide.
func (s *Sender) queueFilterOf(
	ctx context.Context, id, within string,
) (storage.QueueFilter, error) {
	number, err := strconv.ParseInt(id, 10, 64)
	if err != nil || number <= 0 {
		return storage.QueueFilter{}, &storage.Error{
			Op:   "find " + id + " in the queue",
			Kind: storage.KindInvalid,
			Hint: "an id is a number; see 'trivet queue list'",
		}
	}
	for _, f := range []storage.QueueFilter{{Queue: number, Limit: 1}, {ID: number, Limit: 1}} {
		f.Within = within
		found, err := s.Store.ListQueue(ctx, f)
		if err != nil {
			return f, err
		}
		if len(found) > 0 {
			f.Limit = 0
			return f, nil
		}
	}
	return storage.QueueFilter{}, &storage.Error{
		Op:   "find " + id + " in the queue",
		Kind: storage.KindNotFound,
		Hint: "it may have been sent; see 'trivet trace'",
	}
}

// QueueList is the result of 'queue list'.
type QueueList struct {
	Totals     storage.QueueTotals  `json:"totals"`
	Recipients []storage.QueueEntry `json:"recipients"`
	Next       int64                `json:"next,omitempty"` // value for --after; 0: the last page
}

func (s *Sender) listQueue(ctx context.Context, f storage.QueueFilter) (QueueList, error) {
	var out QueueList
	var err error
	if out.Totals, err = s.Store.QueueTotalsWithin(ctx, f.Within); err != nil {
		return out, err
	}
	if out.Recipients, err = s.Store.ListQueue(ctx, f); err != nil {
		return out, err
	}
	if f.Limit > 0 && len(out.Recipients) == f.Limit {
		out.Next = out.Recipients[len(out.Recipients)-1].ID
	}
	return out, nil
}

// QueueShown is the result of 'queue show'.
type QueueShown struct {
	Message    storage.QueueMessage `json:"message"`
	Recipients []storage.QueueEntry `json:"recipients"` // at most storage.MaxQueuePage
}

func (s *Sender) showQueue(ctx context.Context, in control.Named) (QueueShown, error) {
	var out QueueShown
	f, err := s.queueFilterOf(ctx, in.Name, "")
	if err != nil {
		return out, err
	}
	if out.Recipients, err = s.Store.ListQueue(ctx, f); err != nil || len(out.Recipients) == 0 {
		return out, err
	}
	out.Message = out.Recipients[0].Message
	return out, nil
}
