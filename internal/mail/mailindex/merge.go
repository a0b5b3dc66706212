package mailindex

import (
	"container/heap"
	"context"
	"iter"
	"sort"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// Batch sizes for reading a date index. The first is small, since most mailboxes contribute nothing
// to a page, and each further one doubles.
const (
	firstRead = 4
	maxRead   = 1024
)

// source yields rows newest first, from one mailbox's date index or from the unindexed messages.
type source struct {
	rows    []row // read and not used yet
	mailbox int64
	next    int // how many rows to read next; 0: there are no more
}

// read loads the next batch of rows that are older than a position.
func (s *source) read(c *engine.Conn, below position) error {
	if s.next == 0 {
		return nil
	}
	s.rows = make([]row, 0, s.next)
	err := c.Rows(`SELECT internal_date, message_id, uid, thread FROM mailbox_message
		INDEXED BY mailbox_message_date WHERE mailbox_id = ? AND thread IS NOT NULL
		AND (internal_date, message_id, uid) < (?, ?, ?)
		ORDER BY internal_date DESC, message_id DESC, uid DESC`, func(st *sqlite.Stmt) bool {
		s.rows = append(s.rows, row{scanPosition(st, s.mailbox), thread.Column(st, 3)})
		return len(s.rows) < s.next
	}, s.mailbox, below.date, below.message, below.uidBound(s.mailbox))
	if len(s.rows) < s.next {
		s.next = 0
	}
	s.next = min(2*s.next, maxRead)
	return err
}

// sources is a heap of sources that have rows, the one with the newest on top.
type sources []*source

func (h sources) Len() int           { return len(h) }
func (h sources) Less(i, j int) bool { return newestFirst(h[i].rows[0], h[j].rows[0]) < 0 }
func (h sources) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *sources) Push(s any)        { *h = append(*h, s.(*source)) }

func (h *sources) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

func (h *sources) add(s *source) {
	if len(s.rows) > 0 {
		heap.Push(h, s)
	}
}

// rowsBelow merges the rows of all mailboxes below a position with some extra rows, newest first.
// An error ends it.
func (v *view) rowsBelow(ctx context.Context, p position, extra []row) iter.Seq2[row, error] {
	return func(yield func(row, error) bool) {
		var h sources
		first := sort.Search(len(v.pending), func(i int) bool { return v.pending[i].compare(p) < 0 })
		h.add(&source{rows: v.pending[first:]})
		h.add(&source{rows: extra})
		for id := range v.mailboxes {
			s := &source{mailbox: id, next: firstRead}
			if err := s.read(v.conn, p); err != nil {
				yield(row{}, err)
				return
			}
			h.add(s)
		}
		for len(h) > 0 {
			s := heap.Pop(&h).(*source)
			r, err := s.rows[0], ctx.Err()
			if s.rows = s.rows[1:]; len(s.rows) == 0 && err == nil {
				err = s.read(v.conn, r.position)
			}
			if !yield(r, err) || err != nil {
				return
			}
			h.add(s)
		}
	}
}
