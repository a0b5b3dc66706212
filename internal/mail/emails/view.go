package emails

import (
	"context"
	"slices"
	"sync/atomic"

	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/mailindex/changelog"
	"trivet/storage"
)

// View is the mail that one user may read in one account, at one entry of its change log. It does
// not change.
type View struct {
	*catalog // nil while only states have been asked for
	tree

	views *Views
	viewKey
	span   changelog.Span
	latest [topics]int64               // the newest entry that concerns each topic
	paged  *atomic.Pointer[difference] // shared with later views
}

// advance returns the view at the newest entry of the log. It reads only the changes if it can.
func (v *View) advance(ctx context.Context, withEmails bool) (*View, error) {
	var next View
	var items []mailindex.Item
	err := v.views.index.ReadLog(ctx, v.account, func(l *mailindex.Log) (err error) {
		next = *v
		if err = next.readHead(l); err != nil || l.Newest == 0 {
			return err
		}
		switch {
		case next.catalog == nil && withEmails:
			next.catalog = newCatalog(next.withUse(storage.UseTrash))
			items, err = next.readAll(l)
		case next.catalog != nil && l.Newest > v.span.Newest:
			items, err = next.readChanged(l, v.span.Newest)
		}
		return err
	})
	if err == nil && len(items) > 0 {
		next.catalog = next.with(items)
	}
	return &next, err
}

// readHead updates everything but the catalog, and drops that if it cannot follow the log.
func (v *View) readHead(l *mailindex.Log) (err error) {
	if !l.Has(v.span.Newest) {
		v.reset()
	}
	var latest []mailindex.Change
	if l.Newest > v.span.Newest {
		if latest, err = l.Latest(v.span.Newest); err != nil {
			return err
		}
	}
	// A colleague's rights are read on every call.
	if v.tag == "" || v.shared() || slices.ContainsFunc(latest, ofMailbox) {
		tag := v.tag
		if v.tree, err = readTree(l, v.viewKey); err != nil {
			return err
		}
		if tag != "" && tag != v.tag {
			v.reset()
			return v.readHead(l)
		}
		if v.catalog != nil && v.trash != v.withUse(storage.UseTrash) {
			v.catalog = nil
		}
	}
	v.span = l.Span
	v.noteLatest(latest)
	return nil
}

func (v *View) reset() {
	*v = View{views: v.views, viewKey: v.viewKey, paged: new(atomic.Pointer[difference])}
}

func ofMailbox(c mailindex.Change) bool { return c.Kind.OfMailbox() }

func (k viewKey) shared() bool { return k.user != k.account }

// hides reports whether a change is in a mailbox that the user may not read.
func (v *View) hides(c mailindex.Change) bool { return v.shared() && v.Mailbox(c.Mailbox) == nil }

func (v *View) readAll(l *mailindex.Log) (items []mailindex.Item, _ error) {
	for _, b := range v.Mailboxes {
		if err := l.Items(b.ID, func(it mailindex.Item) { items = append(items, it) }); err != nil {
			return nil, err
		}
	}
	return items, nil
}

func (v *View) readChanged(l *mailindex.Log, after int64) (items []mailindex.Item, _ error) {
	changes, err := l.Changes(after)
	for _, c := range changes {
		if !ofMailbox(c) && !v.hides(c) {
			items = append(items, c.Item)
		}
	}
	return items, err
}

// readBatch is how many contents are read in one transaction.
const readBatch = 256

// Read calls visit with the metadata, envelope, structure and preview of each email, in order. It
// skips those whose content has been deleted since the view was made.
func (v *View) Read(ctx context.Context, emails []*Email, visit func(*Email, *storage.Item) error) error {
	for len(emails) > 0 {
		ids := make([]int64, min(len(emails), readBatch))
		for i := range ids {
			ids[i] = emails[i].ID
		}
		items, err := v.views.index.Contents(ctx, ids)
		for i := 0; i < len(items) && err == nil; i++ {
			if err = ctx.Err(); err == nil && items[i].MessageID != 0 {
				emails[i].describe(&items[i])
				err = visit(emails[i], &items[i])
			}
		}
		if err != nil {
			return err
		}
		emails = emails[len(items):]
	}
	return nil
}

// Open opens the content of one of the view's emails.
func (v *View) Open(ctx context.Context, e *Email) (*storage.Body, error) {
	return v.views.store.OpenBody(ctx, e.ID)
}
