package emails

import (
	"context"
	"errors"
	"maps"
	"slices"

	"trivet/internal/mail/guest"
	"trivet/internal/mail/mailindex"
	"trivet/storage"
)

// maxAttempts is how often a change is planned while others change what it relies on.
const maxAttempts = 32

// Editor makes a series of changes for the user of a view. It serves one goroutine.
type Editor struct {
	View *View // after the changes so far

	topic     Topic
	required  bool   // the first change needs oldState
	oldState  string // before the first change; empty if others have written since
	written   int64  // the log entry of the last change, or 0
	spellings spellings
}

// Edit returns an editor. If conditional is set, its first change is applied only while a topic has
// the state that it has in the view; otherwise that change fails with [ErrStateMismatch].
func (v *View) Edit(of Topic, conditional bool) *Editor {
	return &Editor{View: v, topic: of, required: conditional, oldState: v.State(of), spellings: newSpellings()}
}

// States returns the states before and after the editor's changes. The first is empty if the changes
// of others lie between the two.
func (ed *Editor) States() (before, after string) {
	after = ed.View.State(ed.topic)
	switch {
	case ed.written == 0:
		return after, after
	case ed.View.entry(ed.topic) > ed.written:
		return "", after
	}
	return ed.oldState, after
}

// apply plans an edit on ed.View and proposes it, until it meets no conflict.
func (ed *Editor) apply(ctx context.Context, plan func(*mailindex.Edit) error) error {
	for range maxAttempts {
		v := ed.View
		e := mailindex.Edit{Account: v.account, Since: v.span.Newest}
		if ed.required && ed.written == 0 {
			if v.State(ed.topic) != ed.oldState {
				return ErrStateMismatch
			}
			e.Mailboxes = slices.Sorted(maps.Keys(v.byID))
		}
		if err := plan(&e); err != nil || e.Messages == nil && e.Append == nil && e.Tree == nil {
			return err
		}
		ed.respell(&e)
		done, err := v.views.index.Edit(guest.With(ctx, v.user, v.account), e)
		if err != nil {
			return err
		}
		if err := ed.follow(ctx, done); err != nil || !done.Conflict {
			return err
		}
	}
	return errContended
}

// follow records the outcome of an edit, and advances the view.
func (ed *Editor) follow(ctx context.Context, done mailindex.Edited) error {
	v := ed.View
	if !done.Conflict {
		if ed.written == 0 {
			ed.oldState, ed.written = v.State(ed.topic), v.span.Newest
		}
		if done.Before != ed.written {
			ed.oldState = ""
		}
		ed.written = done.After
	}
	next, err := v.views.View(ctx, v.user, v.account)
	switch {
	case err == nil:
		ed.View = next
	case done.Conflict:
		return err
	case errors.Is(err, ErrNoAccount): // the last shared mailbox is gone
		ed.View = &View{catalog: newCatalog(0), views: v.views, viewKey: v.viewKey}
	default:
		return newError(storage.KindUnknown, "the change was made, but reading its result failed: %v", err)
	}
	return nil
}
