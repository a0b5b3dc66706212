package mail

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/mail/mailindex"
	"trivet/storage"
	"trivet/storage/mailbox"
)

// Threads returns the whole thread of each given message, oldest message first. A message that is
// gone has no entry.
//
// A thread spans the mailboxes of the message's owner that the user may read. Drafts, Junk and
// Trash count only for a message that is in that mailbox itself. A message that was copied to
// several mailboxes appears once, preferably in the mailbox of the given message.
func (u *User) Threads(ctx context.Context, refs ...Ref) (map[Ref][]Ref, error) {
	marked, err := u.MarkedThreads(ctx, refs...)

	threads := make(map[Ref][]Ref, len(marked))
	for ref, thread := range marked {
		threads[ref] = thread.Refs
	}
	return threads, err
}

// MarkedThread is a thread, and whether any of its messages is unread or has a star.
type MarkedThread struct {
	Refs            []Ref
	Unseen, Flagged bool
}

func (t *MarkedThread) add(e mailindex.Entry) {
	t.Refs = append(t.Refs, Ref{e.Mailbox, e.UID})
	t.Unseen = t.Unseen || e.Flags&storage.FlagSeen == 0
	t.Flagged = t.Flagged || e.Flags&storage.FlagFlagged != 0
}

// MarkedThreads is like [User.Threads], with the marks that a list shows.
func (u *User) MarkedThreads(ctx context.Context, refs ...Ref) (map[Ref]MarkedThread, error) {
	visible, err := u.Mailboxes(ctx)
	if err != nil {
		return nil, err
	}
	threads := make(map[Ref]MarkedThread, len(refs))
	for _, selection := range Group(refs) {
		home := visible.ByID(selection.Mailbox)
		if home.ID == 0 {
			return nil, ErrNoMailbox
		}
		ids, err := u.service.threadIDs(ctx, selection.Refs())
		if err != nil {
			return nil, err
		}
		distinct := slices.Compact(slices.Sorted(maps.Values(ids)))
		entries, err := u.service.threadEntries(ctx, threadScope(visible, home), distinct)
		if err != nil {
			return nil, err
		}
		members := make(map[string]MarkedThread, len(entries))
		for id, thread := range entries {
			members[id] = withoutCopies(thread, home.ID)
		}
		for ref, id := range ids {
			threads[ref] = members[id]
		}
	}
	return threads, nil
}

// parentIn finds the message that a draft answers or forwards, among the mail of a mailbox's owner.
func (u *User) parentIn(ctx context.Context, mailboxID int64, draft Message) (Ref, error) {
	visible, err := u.Mailboxes(ctx)
	home := visible.ByID(mailboxID)
	if err != nil || home.ID == 0 {
		return Ref{}, cmp.Or(err, error(ErrNoMailbox))
	}

	entries, err := u.service.threadEntries(ctx, threadScope(visible, home), []string{draft.ThreadID()})
	if err != nil {
		return Ref{}, err
	}
	thread, err := u.service.messages(ctx, withoutCopies(entries[draft.ThreadID()], home.ID).Refs)
	if err != nil {
		return Ref{}, err
	}

	references := draft.Thread.References
	parent := cmp.Or(draft.ParseEnvelope().InReplyTo, references[strings.LastIndexByte(references, ' ')+1:])
	i := slices.IndexFunc(thread, func(m Message) bool { return m.ParseEnvelope().MessageID == parent })
	if i < 0 || parent == "" {
		return Ref{}, ErrNoMessage
	}
	return thread[i].Ref(), nil
}

func threadScope(visible Mailboxes, home Mailbox) mailindex.Scope {
	scope := mailindex.Scope{Account: home.AccountID}
	for _, b := range visible {
		separate := b.SpecialUse == storage.UseDrafts || b.SpecialUse == storage.UseJunk ||
			b.SpecialUse == storage.UseTrash
		if b.ID == home.ID || b.AccountID == home.AccountID && !separate {
			scope.Mailboxes = append(scope.Mailboxes, b.ID)
		}
	}
	return scope
}

// withoutCopies sorts the entries of a thread, oldest first. It keeps all that are in the mailbox
// home, and one copy of each other message.
func withoutCopies(entries []mailindex.Entry, home int64) (thread MarkedThread) {
	slices.SortFunc(entries, func(a, b mailindex.Entry) int {
		// Content ids grow, so they order the messages of one second.
		return cmp.Or(a.Date.Compare(b.Date), cmp.Compare(a.Message, b.Message),
			cmp.Compare(a.Mailbox, b.Mailbox), cmp.Compare(a.UID, b.UID))
	})
	listed := map[int64]bool{}
	for _, e := range entries {
		listed[e.Message] = listed[e.Message] || e.Mailbox == home
	}
	for _, e := range entries {
		if e.Mailbox == home || !listed[e.Message] {
			listed[e.Message] = true
			thread.add(e)
		}
	}
	return thread
}

// threadIDs returns the thread id of each message that still exists.
func (s *Service) threadIDs(ctx context.Context, refs []Ref) (map[Ref]string, error) {
	ids := make(map[Ref]string, len(refs))
	for _, selection := range Group(refs) {
		if err := s.scan(ctx, selection, mailbox.FieldThreadID, func(m Message) error {
			ids[m.Ref()] = m.ThreadID()
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

// CountConversations returns how many threads have a selected message that still exists. Each draft
// counts by itself.
func (u *User) CountConversations(ctx context.Context, selections ...Selection) (int, error) {
	owners, err := u.authorizeAll(ctx, selections, MayRead)
	threads, drafts := map[threadKey]bool{}, 0
	for i := 0; i < len(selections) && err == nil; i++ {
		err = u.service.scan(ctx, selections[i], mailbox.FieldThreadID, func(m Message) error {
			if m.Has(storage.FlagDraft) {
				drafts++
			} else {
				threads[threadKey{owners[i], m.ThreadID()}] = true
			}
			return nil
		})
	}
	return len(threads) + drafts, err
}

// ThreadID returns the id of the message's thread. If the store gives no ids, each message is a
// thread of its own.
func (m *Message) ThreadID() string {
	if m.Thread.ID == "" {
		return strconv.FormatInt(m.MessageID, 10)
	}
	return m.Thread.ID
}

// threadEntries returns the messages of some threads within a scope. ids must be sorted.
func (s *Service) threadEntries(
	ctx context.Context, scope mailindex.Scope, ids []string,
) (map[string][]mailindex.Entry, error) {
	if s.index == nil {
		return s.scanForThreads(ctx, scope, ids)
	}
	threads, err := s.index.Threads(ctx, scope, ids...)
	entries := make(map[string][]mailindex.Entry, len(threads))
	for _, t := range threads {
		entries[t.ID] = t.Entries
	}
	return entries, err
}

func (s *Service) scanForThreads(
	ctx context.Context, scope mailindex.Scope, ids []string,
) (map[string][]mailindex.Entry, error) {
	entries := map[string][]mailindex.Entry{}
	for _, id := range scope.Mailboxes {
		all, err := s.selectAll(ctx, id)
		if err != nil {
			return nil, err
		}
		if err := s.scan(ctx, all, mailbox.FieldThreadID, func(m Message) error {
			if i, wanted := slices.BinarySearch(ids, m.ThreadID()); wanted {
				entries[ids[i]] = append(entries[ids[i]], mailindex.Entry{
					Mailbox: id, UID: m.UID, Message: m.MessageID, Date: m.InternalDate})
			}
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return entries, nil
}
