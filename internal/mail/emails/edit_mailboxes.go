package emails

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/mailindex/edit"
	"trivet/storage"
	"trivet/storage/mailbox"
)

// CreateMailbox creates a mailbox with the Parent, Name, Use, Subscribed and SortOrder of b. In
// another's account it inherits the rights of its parent.
func (ed *Editor) CreateMailbox(ctx context.Context, b Mailbox) (*Mailbox, error) {
	var path string
	err := ed.apply(ctx, func(plan *mailindex.Edit) error {
		p := ed.View.planTree(plan)
		err := p.put(&Mailbox{}, b)
		path = p.paths[0]
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, created := range ed.View.Mailboxes {
		if created.Path == path {
			return created, nil
		}
	}
	return nil, errGone
}

// MailboxUpdate changes one mailbox.
type MailboxUpdate struct {
	ID int64
	// Change sets the fields that CreateMailbox reads. It is called again after a conflict.
	Change func(*Mailbox) error
}

// UpdateMailboxes applies all updates or none. Mailboxes may exchange their names and uses in it.
func (ed *Editor) UpdateMailboxes(ctx context.Context, updates ...MailboxUpdate) error {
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
			if wanted = append(wanted, b); len(updates) > 1 {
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

// DeleteMailbox deletes a mailbox that has no children and, unless withEmails is set, no emails.
func (ed *Editor) DeleteMailbox(ctx context.Context, id int64, withEmails bool) error {
	return ed.apply(ctx, func(plan *mailindex.Edit) error {
		v := ed.View
		b := v.Mailbox(id)
		switch {
		case b == nil:
			return ErrNotFound
		case b.Path == storage.Inbox:
			return ErrInbox
		case !b.MayDelete():
			return ErrDenied
		case slices.ContainsFunc(v.Mailboxes, func(child *Mailbox) bool { return child.Parent == id }):
			return ErrHasChild
		case !withEmails && v.Counts(id).Emails > 0:
			return ErrHasEmail
		case !withEmails:
			plan.Mailboxes = append(plan.Mailboxes, id)
		}
		plan.Tree = []edit.Mailbox{{Account: v.account, User: v.user, From: b.Path}}
		return nil
	})
}

// treePlan adds steps to an edit, and tracks their effect. A new mailbox has the id 0.
type treePlan struct {
	*View
	plan  *mailindex.Edit
	paths map[int64]string
	uses  map[int64]storage.SpecialUse
}

func (v *View) planTree(plan *mailindex.Edit) *treePlan {
	p := &treePlan{v, plan, map[int64]string{}, map[int64]storage.SpecialUse{}}
	for _, b := range v.Mailboxes {
		p.paths[b.ID], p.uses[b.ID] = b.Path, b.Use
	}
	return p
}

func moves(old *Mailbox, b Mailbox) bool {
	return old.ID == 0 || b.Name != old.Name || b.Parent != old.Parent
}

// vacate frees the use of a mailbox, and its path if it moves, until put is called for it.
func (p *treePlan) vacate(old *Mailbox, b Mailbox) {
	b.Path, b.Use = p.paths[b.ID], storage.UseNone
	if moves(old, b) {
		b.Path = "*" + strconv.Itoa(len(p.plan.Tree)) // no mailbox has such a name
	}
	p.add(b)
}

// put checks and plans the change of old into b.
func (p *treePlan) put(old *Mailbox, b Mailbox) (err error) {
	switch {
	case old.Path == storage.Inbox && (moves(old, b) || b.Use != old.Use):
		return ErrInbox
	case b.Parent != 0 && p.Mailbox(b.Parent) == nil:
		return ErrParent
	case b.Use != old.Use && p.shared(),
		moves(old, b) && (!p.mayCreateIn(b.Parent) || old.ID != 0 && !p.MayRename(old)):
		return ErrDenied
	}
	if b.Path = p.paths[b.ID]; moves(old, b) {
		if b.Path, err = p.newPath(b); err != nil {
			return err
		}
	}
	p.add(b)
	return p.check(b)
}

func (p *treePlan) newPath(b Mailbox) (string, error) {
	const anyParent = "a" + storage.Delimiter // "inbox" is special only at the top
	if b.Name == "" || strings.Contains(b.Name, storage.Delimiter) {
		return "", ErrName
	}
	if b.Parent == 0 {
		path, err := mailbox.CanonicalMailbox(b.Name)
		if err != nil || path+storage.Delimiter == mailbox.OthersPrefix {
			return "", ErrName
		}
		return path, nil
	}
	path, err := mailbox.CanonicalMailbox(anyParent + b.Name)
	switch {
	case err != nil:
		return "", ErrName
	case inSubtree(p.paths[b.Parent], b.Path):
		return "", ErrParent
	}
	return p.paths[b.Parent] + storage.Delimiter + path[len(anyParent):], nil
}

func (p *treePlan) add(b Mailbox) {
	s := edit.Mailbox{Account: p.account, From: p.paths[b.ID], To: b.Path, Use: string(b.Use),
		User: p.user, Subscribed: b.Subscribed, SortOrder: b.SortOrder}
	if b.ID == 0 && p.shared() {
		s.Inherit = b.Parent
	}
	for id, path := range p.paths {
		if inSubtree(path, s.From) {
			p.paths[id] = s.To + path[len(s.From):]
		}
	}
	p.plan.Tree, p.paths[b.ID], p.uses[b.ID] = append(p.plan.Tree, s), b.Path, b.Use
}

// check validates the tree after a step for b.
func (p *treePlan) check(b Mailbox) error {
	for id, path := range p.paths {
		switch {
		case id != b.ID && path == b.Path:
			return ErrNameTaken
		case id != b.ID && b.Use != storage.UseNone && p.uses[id] == b.Use:
			return ErrUseTaken
		case !inSubtree(path, b.Path):
		case len(path) > mailbox.MaxMailboxName:
			return ErrName
		case strings.Count(path, storage.Delimiter) >= mailbox.MaxMailboxLevels:
			return ErrParent
		}
	}
	return nil
}
