package mail

import (
	"context"

	"trivet/rule"
	"trivet/storage"
	"trivet/storage/directory"
)

// Store is all that the pages use of a store. Mailboxes and messages are reached through
// the mail service.
type Store interface {
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	SetPreference(ctx context.Context, account int64, name, value string) error
	Vacation(ctx context.Context, account int64) (storage.Vacation, error)
	Rules(ctx context.Context, account int64) ([]rule.Rule, error)
	SetRules(ctx context.Context, account int64, rules []rule.Rule) error
	Contacts(ctx context.Context, account int64) ([]storage.AddressBookEntry, error)
	SetContacts(ctx context.Context, account int64, contacts []storage.AddressBookEntry) error
	SnippetNames(ctx context.Context, account int64, kind string) ([]string, error)
	Snippet(ctx context.Context, account int64, kind, name string) (storage.Snippet, error)
	SetSnippet(ctx context.Context, s storage.Snippet) error
}

// AutoReplies stores automatic replies, also while they are switched off.
type AutoReplies interface {
	AutoReply(ctx context.Context, account int64) (directory.AutoReply, error)
	SetAutoReply(ctx context.Context, r directory.AutoReply) error
}
