package mailindex

import (
	"context"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// Window chooses a page of a listing. A cursor costs nothing; an offset costs reading the index
// entries that it skips.
type Window struct {
	After  Cursor // empty: from the newest
	Offset int    // counted from After
	Limit  int    // 0: only the total is wanted
	// Raised moves conversations up. It is for [Index.Conversations] without a cursor.
	Raised []Raise
}

// Page holds one page of a listing, read from a single snapshot.
type Page[T any] struct {
	Items []T
	Total int    // number of rows on all pages
	Next  Cursor // empty: this is the last page
}

// Messages lists the messages of a scope by INTERNALDATE, newest first. Each copy is listed.
func (x *Index) Messages(ctx context.Context, s Scope, w Window) (Page[Entry], error) {
	return list(ctx, x, s, w, func(v *view, _ position) listing[Entry] {
		return listing[Entry]{
			total: func() (int, error) { return v.messages, nil },
			shows: func(row) (bool, error) { return true, nil },
			load:  v.entry,
		}
	})
}

// Conversations lists the threads of a scope by their newest message in it, newest first.
func (x *Index) Conversations(ctx context.Context, s Scope, w Window) (Page[Conversation], error) {
	return list(ctx, x, s, w, func(v *view, after position) listing[Conversation] {
		seen := map[thread.Key]bool{}
		return listing[Conversation]{
			total: v.countThreads,
			shows: func(r row) (bool, error) {
				if seen[r.thread] {
					return false, nil
				}
				seen[r.thread] = true
				earlierPage, err := v.reaches(r.thread, after)
				return !earlierPage, err
			},
			load: func(r row) (Conversation, error) { return v.conversation(r.thread) },
		}
	})
}

// Threads returns a conversation for each thread id, in order. It has no entries if the scope has
// no message of that thread.
func (x *Index) Threads(ctx context.Context, s Scope, ids ...string) ([]Conversation, error) {
	found := make([]Conversation, len(ids))
	err := x.read(ctx, s, func(v *view) (err error) {
		for i, id := range ids {
			found[i].ID = id
			if name, ok := thread.ParseID(id); ok && err == nil {
				found[i], err = v.conversation(name.In(s.Account))
			}
		}
		return err
	})
	return found, engine.ReadError("read threads", err)
}

// listing selects the index rows that each represent one result, and reads those results.
type listing[T any] struct {
	total func() (int, error)
	shows func(row) (bool, error)
	load  func(row) (T, error)
}

func list[T any](
	ctx context.Context, x *Index, s Scope, w Window, open func(*view, position) listing[T],
) (page Page[T], err error) {
	after, err := w.After.position()
	if err != nil {
		return page, err
	}
	if w.Offset < 0 || w.Limit < 0 {
		return page, engine.Fail("list messages", engine.KindInvalid,
			"the offset and the limit cannot be negative")
	}
	err = x.read(ctx, s, func(v *view) (err error) {
		l := open(v, after)
		if page.Total, err = l.total(); err != nil || w.Limit == 0 || w.Offset >= page.Total {
			return err
		}
		page.Items, page.Next, err = l.page(ctx, v, after, w)
		return err
	})
	return page, engine.ReadError("list messages", err)
}

func (l listing[T]) page(
	ctx context.Context, v *view, after position, w Window,
) (items []T, next Cursor, err error) {
	raised, err := v.raisedRows(w.Raised)
	if err != nil {
		return nil, "", err
	}
	skip, last := w.Offset, after
	for r, err := range v.rowsBelow(ctx, after, raised) {
		shown := false
		if err == nil {
			shown, err = l.shows(r)
		}
		switch {
		case err != nil:
			return nil, "", err
		case !shown:
		case skip > 0:
			skip--
		case len(items) == w.Limit:
			return items, last.cursor(), nil
		default:
			item, err := l.load(r)
			if err != nil {
				return nil, "", err
			}
			items, last = append(items, item), r.position
		}
	}
	return items, "", nil
}
