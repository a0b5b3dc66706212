package mail

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"trivet/storage"
)

// Team is the collaboration of colleagues on one thread in a shared mailbox.
type Team struct {
	user   *User
	thread Selection
}

// Team returns the collaboration on a thread, given as its messages in one mailbox.
func (u *User) Team(thread Selection) Team { return Team{u, thread} }

// Teamwork holds the assignment and notes of a thread in a shared mailbox.
type Teamwork struct {
	Assignee storage.Colleague // its ID is 0 if the thread is not assigned
	Notes    []storage.MessageNote
}

// Read returns the assignee and the notes. It returns nil if the mailbox is not
// shared and the thread has no notes.
func (t Team) Read(ctx context.Context) (*Teamwork, error) {
	owner, ids, err := t.contents(ctx, MayRead)
	if err != nil {
		return nil, err
	}
	grants, err := t.user.store.Grants(ctx, t.thread.Mailbox)
	if err != nil {
		return nil, err
	}
	notes, err := t.user.store.MessageNotes(ctx, owner, ids)
	if err != nil || len(grants)+len(notes) == 0 {
		return nil, err
	}
	assignments, err := t.user.store.Assignments(ctx, owner, ids)
	return &Teamwork{Assignee: cmp.Or(assignments...).Assignee, Notes: notes}, err
}

// Take assigns the thread to the user. previous is the assignee whom the user has seen, or 0.
// KindExists means that somebody else has taken the thread since.
func (t Team) Take(ctx context.Context, previous int64) error {
	owner, ids, err := t.contents(ctx, MayWrite)
	if err != nil {
		return err
	}
	defer t.user.announceWork(ctx, t.thread.Mailbox)
	return t.user.store.Assign(ctx, owner, ids, previous, t.user.Account.ID)
}

// Release ends the user's assignment to the thread. KindExists means that somebody else has it.
func (t Team) Release(ctx context.Context) error {
	owner, ids, err := t.contents(ctx, MayWrite)
	if err != nil {
		return err
	}
	defer t.user.announceWork(ctx, t.thread.Mailbox)
	return t.user.store.Assign(ctx, owner, ids, t.user.Account.ID, 0)
}

// AddNote attaches a note to the newest message of the thread, for all who can read that message.
func (t Team) AddNote(ctx context.Context, text string) error {
	owner, ids, err := t.contents(ctx, MayWrite)
	if err != nil {
		return err
	}
	defer t.user.announceWork(ctx, t.thread.Mailbox)
	return t.user.store.AddMessageNote(ctx, owner, ids[len(ids)-1], t.user.Account.ID, text)
}

// RemoveNote removes a note that the user wrote.
func (t Team) RemoveNote(ctx context.Context, note int64) error {
	owner, _, err := t.contents(ctx, MayWrite)
	if err != nil {
		return err
	}
	defer t.user.announceWork(ctx, t.thread.Mailbox)
	return t.user.store.RemoveMessageNote(ctx, owner, t.user.Account.ID, note)
}

// contents returns the owner of the thread's mailbox and at least one content id.
func (t Team) contents(
	ctx context.Context, need storage.Rights,
) (owner int64, ids []int64, err error) {
	b, err := t.user.authorize(ctx, t.thread.Mailbox, need)
	if err != nil {
		return 0, nil, err
	}
	if ids, err = t.user.service.contentIDs(ctx, t.thread); err == nil && len(ids) == 0 {
		err = ErrNoMessage
	}
	return b.AccountID, ids, err
}

// Assignments returns those of the selected messages, the newest message first. A mailbox that is
// not shared has none.
func (u *User) Assignments(ctx context.Context, s Selection) ([]storage.Assignment, error) {
	b, err := u.authorize(ctx, s.Mailbox, MayRead)
	if err != nil {
		return nil, err
	}
	if grants, err := u.store.Grants(ctx, b.ID); len(grants) == 0 {
		return nil, err
	}
	ids, err := u.service.contentIDs(ctx, s)
	if err != nil {
		return nil, err
	}
	return u.store.Assignments(ctx, b.AccountID, ids)
}

// colleaguesIn returns the other accounts that work in a mailbox: its owner, and those that it is shared with.
func (u *User) colleaguesIn(ctx context.Context, mailbox int64) (colleagues []storage.Account, _ error) {
	b, err := u.authorize(ctx, mailbox, MayRead)
	if err != nil {
		return nil, err
	}
	grants, err := u.store.Grants(ctx, mailbox)
	if err != nil || len(grants) == 0 {
		return nil, err
	}

	owner, err := u.store.Account(ctx, b.AccountID)
	if err != nil {
		return nil, err
	}
	colleagues = append(colleagues, owner)
	for _, g := range grants {
		a, err := u.store.AccountByAddress(ctx, g.Identifier)
		if err == nil && a.ID != owner.ID {
			colleagues = append(colleagues, a)
		} else if ignoreNotFound(err) != nil && storage.KindOf(err) != storage.KindInvalid { // "anyone" is no address
			return nil, err
		}
	}
	return slices.DeleteFunc(colleagues, func(a storage.Account) bool { return a.ID == u.Account.ID }), nil
}

// TeamworkPreference belongs to a shared mailbox's owner. It gets a new value after each assignment, note and
// scheduled reply. Those change no mailbox, so they would neither wake [User.Watch] nor change [User.WorkState].
const TeamworkPreference = "mail.teamwork"

// announceWork tells colleagues' pages of work in a mailbox, if that is shared. After a failure, they show
// the work with the next change.
func (u *User) announceWork(ctx context.Context, mailbox int64) {
	b, err := u.authorize(ctx, mailbox, MayRead)
	if err != nil {
		return
	}

	grants, err := u.store.Grants(ctx, mailbox)
	if err == nil && len(grants) > 0 {
		err = u.store.SetPreference(ctx, b.AccountID, TeamworkPreference, rand.Text())
	}
	if err != nil {
		u.service.log.Debug("cannot announce work in a shared mailbox", "error", err)
	}
}

// WorkState returns a text that changes with the user's outbox, and with the teamwork in the mail of some accounts.
func (u *User) WorkState(ctx context.Context, accounts []int64) (string, error) {
	entries, err := u.store.Outbox(ctx, u.Account.ID)
	if err != nil {
		return "", err
	}

	var state []any
	for _, o := range entries {
		state = append(state, o.ID, o.Problem)
	}
	for _, account := range accounts {
		preferences, err := u.store.Preferences(ctx, account)
		if err != nil {
			return "", err
		}
		state = append(state, preferences[TeamworkPreference])
	}
	return fmt.Sprintln(state...), nil
}
