package emails

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/acl"
	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/mailindex/edit"
	"trivet/storage"
)

// Labels are the mutable properties of an email.
type Labels struct {
	Mailboxes []int64
	Keywords  []string
}

// resolve validates the labels that an email gets in place of old's. What IMAP has stored beyond
// the limits may stay.
func (v *View) resolve(l Labels, old *Email) ([]int64, marks, error) {
	mailboxes, m := slices.Compact(slices.Sorted(slices.Values(l.Mailboxes))), marksOf(l.Keywords)
	invalid := func(k string) bool { return (!ValidKeyword(k) || len(k) > storage.MaxKeyword) && !old.Has(k) }
	switch {
	case mailboxes == nil || slices.ContainsFunc(mailboxes, func(id int64) bool { return v.Mailbox(id) == nil }):
		return nil, m, ErrMailboxes
	case len(mailboxes) > max(MaxMailboxes, len(old.Mailboxes())):
		return nil, m, ErrTooManyMailboxes
	case slices.ContainsFunc(l.Keywords, invalid):
		return nil, m, ErrKeyword
	case len(strings.Fields(m.others)) > max(storage.MaxKeywords, len(strings.Fields(old.others))):
		return nil, m, ErrTooManyKeywords
	}
	return mailboxes, m, nil
}

func (v *View) allows(need storage.Rights, mailboxes ...int64) bool {
	return !slices.ContainsFunc(mailboxes, func(id int64) bool { return !v.Mailbox(id).Rights.Has(need) })
}

// Add stores a new email, and deletes the replaced ones in the same command. If the view has an email
// with the same content, Add returns that and [ErrExists].
func (ed *Editor) Add(
	ctx context.Context, c *storage.Content, l Labels, received time.Time, replaced ...int64,
) (e *Email, _ error) {
	index := ed.View.views.index
	record := index.Record(c)
	find := func() error {
		id, err := index.ContentID(ctx, record.Hash)
		e = ed.View.Email(id)
		return err
	}
	err := ed.apply(ctx, func(plan *mailindex.Edit) error {
		mailboxes, m, err := ed.View.resolve(l, &Email{})
		switch err = cmp.Or(err, find()); {
		case err != nil:
			return err
		case !ed.View.allows(acl.Add+m.rights(), mailboxes...):
			return ErrDenied
		case e != nil:
			return ErrExists
		}
		plan.Append = &edit.Append{Content: record, Mailboxes: mailboxes, Flags: uint8(m.flags),
			Keywords: m.others, Date: received.Unix()}
		return ed.View.planDeletions(plan, replaced)
	})
	if err == nil && (find() != nil || e == nil) {
		err = errGone
	}
	return e, err
}

// planDeletions plans to delete all of some emails. Those that are gone already need no step.
func (v *View) planDeletions(plan *mailindex.Edit, ids []int64) error {
	var updates []Update
	for _, id := range ids {
		if v.Email(id) != nil {
			updates = append(updates, Update{ID: id})
		}
	}
	errs := make([]error, len(updates))
	if v.planUpdates(plan, updates, errs) < len(updates) {
		return newError(storage.KindOverQuota, "the quota is full; destroy emails in an earlier call")
	}
	return cmp.Or(errs...)
}

// Update changes or deletes one email.
type Update struct {
	ID int64
	// Relabel returns the new labels, and is called again if the email has changed meanwhile. If it
	// is nil, the email is deleted.
	Relabel func(*Email) (Labels, error)
}

// maxSteps is the number of changed copies from which a command takes no further email. Other
// writers wait while it is applied.
const maxSteps = 1000

// Update applies updates in order, each atomically and many to a command. It returns their errors.
func (ed *Editor) Update(ctx context.Context, updates ...Update) []error {
	errs := make([]error, len(updates))
	for done, batch := 0, len(updates); done < len(updates); {
		n := 0
		err := ed.apply(ctx, func(plan *mailindex.Edit) error {
			n = ed.View.planUpdates(plan, updates[done:min(done+batch, len(updates))], errs[done:])
			return nil
		})
		switch overQuota := storage.KindOf(err) == storage.KindOverQuota; {
		case overQuota && n > 1: // find those that fit
			batch, n = 1, 0
		case err != nil && !overQuota:
			n = len(updates) - done
		}
		for end := done + n; done < end; done++ {
			errs[done] = cmp.Or(err, errs[done])
		}
	}
	return errs
}

// step is an action on one copy.
type step struct {
	edit.Action
	uid uint32
}

// planUpdates plans the first n updates, and sets their errors.
func (v *View) planUpdates(plan *mailindex.Edit, updates []Update, errs []error) (n int) {
	var all []step
	for ; n < len(updates) && len(all) < maxSteps && !slices.Contains(plan.Contents, updates[n].ID); n++ {
		e := v.Email(updates[n].ID)
		if e == nil {
			errs[n] = ErrNotFound
			continue
		}
		var steps []step
		steps, errs[n] = v.planUpdate(e, updates[n])
		all, plan.Contents = append(all, steps...), append(plan.Contents, e.ID)
		for _, c := range e.copies {
			plan.Places = append(plan.Places, c.Place)
		}
	}
	plan.Messages = groupSteps(all)
	return n
}

func groupSteps(steps []step) (groups []edit.Messages) {
	slices.SortFunc(steps, func(a, b step) int { return cmp.Or(cmp.Compare(a.Op, b.Op), cmp.Compare(a.uid, b.uid)) })
	groupOf := map[edit.Action]int{}
	for _, s := range steps {
		i, known := groupOf[s.Action]
		if !known {
			i, groupOf[s.Action] = len(groups), len(groups)
			groups = append(groups, edit.Messages{Action: s.Action})
		}
		groups[i].UIDs = append(groups[i].UIDs, s.uid)
	}
	return groups
}

func (v *View) planUpdate(e *Email, u Update) ([]step, error) {
	if u.Relabel == nil {
		return v.planMoves(e, nil)
	}
	labels, err := u.Relabel(e)
	if err != nil {
		return nil, err
	}
	mailboxes, m, err := v.resolve(labels, e)
	if err != nil {
		return nil, err
	}
	set, cleared := m.without(e.marks), e.without(m)
	if !v.allows(set.rights()+cleared.rights(), e.Mailboxes()...) {
		return nil, ErrDenied
	}
	steps, err := v.planMoves(e, mailboxes)
	if err != nil || steps == nil && m == e.marks {
		return nil, err
	}
	// The copies are made equal as far as the rights allow, so that no keyword goes with a removed one.
	for _, c := range e.copies {
		add, remove := m.without(c.marks), c.without(m)
		if !v.allows(add.rights()+remove.rights(), c.Mailbox) {
			add, remove = add.within(set), remove.within(cleared)
		}
		steps = append(steps, c.store(edit.AddFlags, add)...)
		steps = append(steps, c.store(edit.RemoveFlags, remove)...)
	}
	return steps, nil
}

func (c instance) store(op edit.Op, m marks) []step {
	if m == (marks{}) {
		return nil
	}
	return []step{{edit.Action{Op: op, Mailbox: c.Mailbox, Flags: uint8(m.flags), Keywords: m.others}, c.UID}}
}

// planMoves returns the steps that leave an email in exactly some mailboxes. It prefers moving a
// copy, which needs no quota and trains the spam filter, and keeps the earliest date if it can.
func (v *View) planMoves(e *Email, mailboxes []int64) (steps []step, _ error) {
	entering := slices.DeleteFunc(slices.Clone(mailboxes), e.in)
	if !v.allows(acl.Add, entering...) {
		return nil, ErrDenied
	}
	copies := slices.SortedStableFunc(slices.Values(e.copies),
		func(a, b instance) int { return cmp.Compare(a.received, b.received) })
	for _, c := range copies {
		s := step{edit.Action{Op: edit.Remove, Mailbox: c.Mailbox}, c.UID}
		switch {
		case slices.Contains(mailboxes, c.Mailbox):
			continue
		case !v.allows(acl.Remove, c.Mailbox):
			return nil, ErrDenied
		case len(entering) > 0:
			s.Op, s.Dest, entering = edit.Move, entering[0], entering[1:]
		}
		steps = append(steps, s)
	}
	for _, dest := range entering {
		steps = append(steps, step{edit.Action{Op: edit.Copy, Mailbox: copies[0].Mailbox, Dest: dest}, copies[0].UID})
	}
	return steps, nil
}
