package emails

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/mail/mailindex"
	"trivet/storage"
)

// MailboxOp says what a [MailboxEdit] does.
type MailboxOp int

// The operations. In another's account, a new mailbox inherits the rights of its parent.
const (
	CreateMailbox MailboxOp = iota + 1
	UpdateMailbox
	DeleteMailbox
)

// MailboxEdit is a change of one mailbox, and its outcome.
type MailboxEdit struct {
	Op MailboxOp
	ID int64 // of the mailbox to update or delete
	// Change sets Parent, Name, Use, Subscribed and SortOrder. It is called again after a conflict.
	Change     func(*Mailbox) error
	WithEmails bool // a deletion may remove emails

	Err     error
	Created *Mailbox

	path string // of the mailbox to create
}

// mailboxSteps is charged against [maxSteps] for each change of a mailbox.
const mailboxSteps = 4

// EditMailboxes applies edits in order, each atomically and many to a command.
func (ed *Editor) EditMailboxes(ctx context.Context, edits []*MailboxEdit) {
	for len(edits) > 0 {
		n := 0
		err := ed.apply(ctx, func(plan *mailindex.Edit) error {
			n = ed.View.planTree(plan).addAll(edits)
			return nil
		})
		switch refused := n > 0 && refusesStep(err); {
		case refused && n > 1: // find the step
			ed.EditMailboxes(ctx, edits[:n/2])
			ed.EditMailboxes(ctx, edits[n/2:n])
		case refused || err == nil:
			ed.View.settle(edits[:n], err)
		default:
			n = len(edits)
			ed.View.settle(edits, err)
		}
		edits = edits[n:]
	}
}

// refusesStep reports whether an error is due to one step of a command, as at a limit of the account.
func refusesStep(err error) bool {
	kinds := []storage.Kind{storage.KindExists, storage.KindInvalid, storage.KindOverQuota, storage.KindTooLarge,
		storage.KindHasChildren}
	return err != nil && err != ErrStateMismatch && slices.Contains(kinds, storage.KindOf(err))
}

// settle records the outcome of a command in its edits.
func (v *View) settle(edits []*MailboxEdit, err error) {
	for _, e := range edits {
		e.Err = cmp.Or(err, e.Err)
		if e.Op != CreateMailbox || e.Err != nil {
			continue
		}
		e.Created = v.Mailbox(v.idByPath[e.path])
		if e.Created == nil {
			e.Err = errGone
		}
	}
}

// addAll plans the first n edits, which have one operation and different mailboxes, and sets their errors.
func (p *treePlan) addAll(edits []*MailboxEdit) (n int) {
	planned := map[int64]bool{}
	for steps := 0; n < len(edits) && steps < maxSteps; n++ {
		e := edits[n]
		if e.Op != edits[0].Op || planned[e.ID] {
			break
		}
		e.Err = p.addEdit(e)
		if e.Err != nil {
			continue
		}
		planned[e.ID] = e.Op != CreateMailbox
		steps += mailboxSteps
		if e.Op == DeleteMailbox {
			steps += p.Counts(e.ID).Emails
		}
	}
	return n
}

func (p *treePlan) addEdit(e *MailboxEdit) error {
	old := p.Mailbox(e.ID)
	switch {
	case e.Op == CreateMailbox:
		old = &Mailbox{}
	case old == nil:
		return ErrNotFound
	case e.Op == DeleteMailbox:
		return p.remove(old, e.WithEmails)
	}
	b := *old
	if err := e.Change(&b); err != nil || b == *old && e.Op == UpdateMailbox {
		return err
	}
	if err := p.put(old, b); err != nil {
		return err
	}
	e.path = p.plan.Tree[len(p.plan.Tree)-1].To
	return nil
}

// ExchangeMailboxes applies all updates or none. Mailboxes may exchange their names and uses in it.
func (ed *Editor) ExchangeMailboxes(ctx context.Context, updates []*MailboxEdit) error {
	return ed.apply(ctx, func(plan *mailindex.Edit) error {
		p := ed.View.planTree(plan)
		var wanted []Mailbox
		for _, u := range updates {
			old := p.Mailbox(u.ID)
			if old == nil {
				return ErrNotFound
			}
			b := *old
			if err := u.Change(&b); err != nil {
				return err
			}
			if b == *old {
				continue
			}
			wanted = append(wanted, b)
			if len(updates) > 1 {
				p.vacate(old, b)
			}
		}
		for _, b := range wanted {
			if err := p.put(p.Mailbox(b.ID), b); err != nil {
				return err
			}
		}
		return nil
	})
}
