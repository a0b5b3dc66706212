package mail

import (
	"context"
	"io"
	"time"

	"trivet/storage"
)

// Store is the replicated state that the service works on; [storage.Store] is one. It checks no
// rights.
type Store interface {
	mailboxStore
	messageStore
	accountStore
	scheduleStore
	teamStore
}

type mailboxStore interface {
	Mailboxes(ctx context.Context, account int64) ([]storage.Mailbox, error)
	Mailbox(ctx context.Context, account int64, name string) (storage.Mailbox, error)
	MailboxByID(ctx context.Context, id int64) (storage.Mailbox, error)
	CreateMailbox(
		ctx context.Context, account int64, name string, use storage.SpecialUse,
	) (storage.Mailbox, error)
	RenameMailbox(ctx context.Context, account int64, from, to string) error
	DeleteMailbox(ctx context.Context, account int64, name string) error
	Subscribe(ctx context.Context, account int64, name string, on bool) error
	Watch(account, mailbox int64) *storage.Watch

	Grants(ctx context.Context, mailbox int64) ([]storage.Grant, error)
	RightsOf(ctx context.Context, mailbox int64, address string) (storage.Rights, error)
	SetRights(ctx context.Context, mailbox int64, who string, change byte, r storage.Rights) error
	SharedMailboxes(ctx context.Context, account int64, address string) ([]storage.Shared, error)
}

type messageStore interface {
	Select(ctx context.Context, mailbox int64) (storage.View, error)
	Items(
		ctx context.Context, mailbox int64, uids []storage.Range, fields storage.Fields, limit int,
	) ([]storage.Item, error)
	Narrow(ctx context.Context, mailbox int64, q storage.SearchQuery) ([]uint32, bool, error)
	OpenBody(ctx context.Context, content int64) (*storage.Body, error)
	LocateMessages(ctx context.Context, mailbox int64, contents []int64) ([]uint32, error)
	SpamVerdict(ctx context.Context, content, account int64) (storage.SpamVerdict, error)

	StoreFlags(ctx context.Context, mailbox int64, c storage.FlagChange) (storage.Stored, error)
	Copy(ctx context.Context, from int64, uids []storage.Range, to int64) (storage.Copied, error)
	Move(ctx context.Context, from int64, uids []storage.Range, to int64) (storage.Copied, error)
	Expunge(ctx context.Context, mailbox int64, uids []storage.Range) ([]uint32, error)
	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	AppendAll(
		ctx context.Context, mailbox int64, messages []storage.NewMessage,
		replaceMailbox int64, replaceUID uint32,
	) ([]storage.Appended, error)
}

type accountStore interface {
	Account(ctx context.Context, id int64) (storage.Account, error)
	AccountByAddress(ctx context.Context, address string) (storage.Account, error)
	SetAccountName(ctx context.Context, address, name string) error
	Aliases(ctx context.Context) ([]storage.Alias, error)
	Resolve(ctx context.Context, address string) (storage.Recipient, error)
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	SetPreference(ctx context.Context, account int64, name, value string) error
	Snippet(ctx context.Context, account int64, kind, name string) (storage.Snippet, error)
	SnippetNames(ctx context.Context, account int64, kind string) ([]string, error)
	SetSnippet(ctx context.Context, s storage.Snippet) error

	SetMailDelegate(ctx context.Context, account, delegate int64, allowed bool) error
	MailDelegates(ctx context.Context, account int64) ([]storage.Colleague, error)
	MailDelegators(ctx context.Context, delegate int64) ([]storage.Colleague, error)
}

type scheduleStore interface {
	PutOutbox(ctx context.Context, o storage.Outgoing) (int64, error)
	ClaimOutbox(ctx context.Context, id int64, timeout time.Duration) error
	EndOutbox(ctx context.Context, id int64, problem string) error
	RecallOutbox(ctx context.Context, account, id int64) error
	DueOutbox(ctx context.Context, now time.Time, limit int) ([]storage.Outgoing, error)
	Outbox(ctx context.Context, account int64) ([]storage.Outgoing, error)

	SetSnooze(ctx context.Context, z storage.Snooze) error
	EndSnooze(ctx context.Context, z storage.Snooze) error
	DueSnoozes(ctx context.Context, now time.Time, limit int) ([]storage.Snooze, error)
	Snoozes(ctx context.Context, mailbox int64, contents []int64) ([]storage.Snooze, error)
}

type teamStore interface {
	Assign(ctx context.Context, account int64, thread []int64, from, to int64) error
	Assignments(ctx context.Context, account int64, contents []int64) ([]storage.Assignment, error)
	AddMessageNote(ctx context.Context, account, content, author int64, text string) error
	RemoveMessageNote(ctx context.Context, account, author, note int64) error
	MessageNotes(ctx context.Context, account int64, contents []int64) ([]storage.MessageNote, error)
}
