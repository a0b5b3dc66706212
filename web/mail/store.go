package mail

import (
	"context"
	"io"
	"log/slog"
	"time"

	"trivet/internal/feature/correction"
	"trivet/internal/mail/later"
	"trivet/rule"
	"trivet/storage"
)

// settingsStore is all that the pages use of a store. Mailboxes and messages are reached through
// the mail service.
type settingsStore interface {
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	SetPreference(ctx context.Context, account int64, name, value string) error
	Vacation(ctx context.Context, account int64) (storage.Vacation, error)
	SetVacation(ctx context.Context, v storage.Vacation) error
	Rules(ctx context.Context, account int64) ([]rule.Rule, error)
	SetRules(ctx context.Context, account int64, rules []rule.Rule) error
	Contacts(ctx context.Context, account int64) ([]storage.AddressBookEntry, error)
	SetContacts(ctx context.Context, account int64, contacts []storage.AddressBookEntry) error
	SnippetNames(ctx context.Context, account int64, kind string) ([]string, error)
	Snippet(ctx context.Context, account int64, kind, name string) (storage.Snippet, error)
	SetSnippet(ctx context.Context, s storage.Snippet) error
}

// Store is the part of [storage.Store] that the webmail needs at least.
type Store interface {
	Mailboxes(ctx context.Context, account int64) ([]storage.Mailbox, error)
	MailboxByID(ctx context.Context, id int64) (storage.Mailbox, error)
	CreateMailbox(ctx context.Context, account int64, name string, use storage.SpecialUse) (storage.Mailbox, error)
	RenameMailbox(ctx context.Context, account int64, from, to string) error
	DeleteMailbox(ctx context.Context, account int64, name string) error

	Select(ctx context.Context, mailbox int64) (storage.View, error)
	Items(ctx context.Context, mailbox int64, uids []storage.Range, fields storage.Fields, limit int) ([]storage.Item, error)
	Narrow(ctx context.Context, mailbox int64, q storage.SearchQuery) ([]uint32, bool, error)
	OpenBody(ctx context.Context, messageID int64) (*storage.Body, error)
	Watch(account, mailbox int64) *storage.Watch

	StoreFlags(ctx context.Context, mailbox int64, ch storage.FlagChange) (storage.Stored, error)
	Move(ctx context.Context, source int64, uids []storage.Range, dest int64) (storage.Copied, error)
	Expunge(ctx context.Context, mailbox int64, uids []storage.Range) ([]uint32, error)
	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	AppendAll(ctx context.Context, mailbox int64, messages []storage.NewMessage, replace int64, replaceUID uint32) ([]storage.Appended, error)

	Account(ctx context.Context, id int64) (storage.Account, error)
	Aliases(ctx context.Context) ([]storage.Alias, error)
	Resolve(ctx context.Context, address string) (storage.Recipient, error)

	PutOutbox(ctx context.Context, o storage.Outgoing) (int64, error)
	ClaimOutbox(ctx context.Context, id int64, timeout time.Duration) error
	EndOutbox(ctx context.Context, id int64, problem string) error
	RecallOutbox(ctx context.Context, account, id int64) error
	DueOutbox(ctx context.Context, now time.Time, limit int) ([]storage.Outgoing, error)
	Outbox(ctx context.Context, account int64) ([]storage.Outgoing, error)

	Filters(ctx context.Context, account int64) ([]storage.Filter, error)
	SetFilters(ctx context.Context, account int64, filters []storage.Filter) error
	Vacation(ctx context.Context, account int64) (storage.Vacation, error)
	SetVacation(ctx context.Context, v storage.Vacation) error
	SpamVerdict(ctx context.Context, message, account int64) (storage.SpamVerdict, error)
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	SetPreference(ctx context.Context, account int64, name, value string) error
	Contacts(ctx context.Context, account int64) ([]storage.AddressBookEntry, error)
	SetContacts(ctx context.Context, account int64, contacts []storage.AddressBookEntry) error
}

// FullStore is a [Store] that also supports rules, snoozing, templates and sharing.
type FullStore interface {
	Store
	SetAccountName(ctx context.Context, address, name string) error
	AccountByAddress(ctx context.Context, address string) (storage.Account, error)
	Mailbox(ctx context.Context, account int64, name string) (storage.Mailbox, error)
	Subscribe(ctx context.Context, account int64, name string, on bool) error
	Copy(ctx context.Context, from int64, uids []storage.Range, to int64) (storage.Copied, error)
	LocateMessages(ctx context.Context, mailbox int64, ids []int64) ([]uint32, error)

	Rules(ctx context.Context, account int64) ([]rule.Rule, error)
	SetRules(ctx context.Context, account int64, rules []rule.Rule) error

	SetSnooze(ctx context.Context, z storage.Snooze) error
	EndSnooze(ctx context.Context, z storage.Snooze) error
	DueSnoozes(ctx context.Context, now time.Time, limit int) ([]storage.Snooze, error)
	Snoozes(ctx context.Context, mailbox int64, ids []int64) ([]storage.Snooze, error)

	SetSnippet(ctx context.Context, s storage.Snippet) error
	SnippetNames(ctx context.Context, account int64, kind string) ([]string, error)
	Snippet(ctx context.Context, account int64, kind, name string) (storage.Snippet, error)

	Grants(ctx context.Context, mailbox int64) ([]storage.Grant, error)
	RightsOf(ctx context.Context, mailbox int64, address string) (storage.Rights, error)
	SetRights(ctx context.Context, mailbox int64, who string, change byte, r storage.Rights) error
	SharedMailboxes(ctx context.Context, account int64, address string) ([]storage.Shared, error)
	SetMailDelegate(ctx context.Context, account, delegate int64, allowed bool) error
	MailDelegates(ctx context.Context, account int64) ([]storage.Colleague, error)
	MailDelegators(ctx context.Context, delegate int64) ([]storage.Colleague, error)

	Assign(ctx context.Context, account int64, thread []int64, from, to int64) error
	Assignments(ctx context.Context, account int64, ids []int64) ([]storage.Assignment, error)
	AddMessageNote(ctx context.Context, account, id, author int64, text string) error
	RemoveMessageNote(ctx context.Context, account, author, note int64) error
	MessageNotes(ctx context.Context, account int64, ids []int64) ([]storage.MessageNote, error)
}

var _ FullStore = (*storage.Store)(nil)

// scheduledMail returns the scheduled mail of a node's store, and nil for any other store.
func scheduledMail(s Store) *later.Service {
	if store, ok := s.(*storage.Store); ok {
		return later.New(store)
	}
	return nil
}

// corrections returns the spam corrections of a node's store, and nil for any other store.
func corrections(s Store, now func() time.Time, log *slog.Logger) *correction.Service {
	if store, ok := s.(*storage.Store); ok {
		return &correction.Service{Store: store, Now: now, Log: log}
	}
	return nil
}
