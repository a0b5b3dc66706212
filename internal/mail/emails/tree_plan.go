package emails

import (
	"maps"
	"strconv"
	"strings"

	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/mailindex/edit"
	"trivet/storage"
	"trivet/storage/mailbox"
)

// treePlan adds steps to an edit, and tracks their effect. A new mailbox has the id 0.
type treePlan struct {
	*View
	plan   *mailindex.Edit
	paths  map[int64]string // of the mailboxes that the view has
	byPath sortedMap[string, int64]
	byUse  map[storage.SpecialUse]int64
}

func (v *View) planTree(plan *mailindex.Edit) *treePlan {
	p := &treePlan{View: v, plan: plan, paths: map[int64]string{},
		byPath: newSortedMap[string, int64](), byUse: map[storage.SpecialUse]int64{}}
	for _, b := range v.Mailboxes {
		p.paths[b.ID] = b.Path
		p.byPath.Load(b.Path, b.ID)
		p.byUse[b.Use] = b.ID
	}
	return p
}

// below returns the paths below a path.
func (p *treePlan) below(root string) (paths []string) {
	p.byPath.Ascend(root+storage.Delimiter, func(path string, _ int64) bool {
		if !inSubtree(path, root) {
			return false
		}
		paths = append(paths, path)
		return true
	})
	return paths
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

// put checks and plans the change of old into b. After an error the plan is unchanged.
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
	b.Path = p.paths[b.ID]
	if moves(old, b) {
		if b.Path, err = p.newPath(b); err != nil {
			return err
		}
	}
	if err := p.check(b); err != nil {
		return err
	}
	p.add(b)
	return nil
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

// check validates the tree that a step for b would give.
func (p *treePlan) check(b Mailbox) error {
	from := p.paths[b.ID]
	if _, taken := p.byPath.Get(b.Path); taken && b.Path != from {
		return ErrNameTaken
	}
	if id, taken := p.byUse[b.Use]; taken && b.Use != storage.UseNone && (id != b.ID || id == 0) {
		return ErrUseTaken
	}
	for _, old := range append(p.below(from), from) {
		switch path := b.Path + old[len(from):]; {
		case len(path) > mailbox.MaxMailboxName:
			return ErrName
		case strings.Count(path, storage.Delimiter) >= mailbox.MaxMailboxLevels:
			return ErrParent
		}
	}
	return nil
}

func (p *treePlan) add(b Mailbox) {
	s := edit.Mailbox{Account: p.account, From: p.paths[b.ID], To: b.Path, Use: string(b.Use),
		User: p.user, Subscribed: b.Subscribed, SortOrder: b.SortOrder}
	if b.ID != 0 {
		p.move(s.From, s.To)
		maps.DeleteFunc(p.byUse, func(_ storage.SpecialUse, id int64) bool { return id == b.ID })
	} else if p.shared() {
		s.Inherit = b.Parent
	}
	p.byPath.Set(b.Path, b.ID)
	p.byUse[b.Use] = b.ID
	p.plan.Tree = append(p.plan.Tree, s)
}

func (p *treePlan) move(from, to string) {
	var moved []int64
	for _, path := range append(p.below(from), from) {
		id, _ := p.byPath.Delete(path)
		p.paths[id] = to + path[len(from):]
		moved = append(moved, id)
	}
	for _, id := range moved {
		p.byPath.Set(p.paths[id], id)
	}
}

// remove plans to delete a mailbox that has no children and, unless withEmails is set, no emails.
func (p *treePlan) remove(b *Mailbox, withEmails bool) error {
	switch {
	case b.Path == storage.Inbox:
		return ErrInbox
	case !b.MayDelete():
		return ErrDenied
	case p.below(b.Path) != nil:
		return ErrHasChild
	case !withEmails && p.Counts(b.ID).Emails > 0:
		return ErrHasEmail
	case !withEmails:
		p.plan.Mailboxes = append(p.plan.Mailboxes, b.ID)
	}
	p.byPath.Delete(b.Path)
	p.plan.Tree = append(p.plan.Tree, edit.Mailbox{Account: p.account, User: p.user, From: b.Path})
	return nil
}
