package folder

import (
	"context"

	"trivet/imap/internal/command"
	"trivet/imap/internal/recent"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	Account(ctx context.Context, id int64) (storage.Account, error)
	Mailboxes(ctx context.Context, account int64) ([]storage.Mailbox, error)
	Mailbox(ctx context.Context, account int64, name string) (storage.Mailbox, error)
	Subscriptions(ctx context.Context, account int64) ([]string, error)
	Subscribe(ctx context.Context, account int64, name string, on bool) error
	CreateMailbox(
		ctx context.Context, account int64, name string, use storage.SpecialUse,
	) (storage.Mailbox, error)
	DeleteMailbox(ctx context.Context, account int64, name string) error
	RenameMailbox(ctx context.Context, account int64, from, to string) error
	SharedMailboxes(ctx context.Context, account int64, address string) ([]storage.Shared, error)
	Grants(ctx context.Context, mailbox int64) ([]storage.Grant, error)
	SetRights(
		ctx context.Context, mailbox int64, identifier string, change byte, rights storage.Rights,
	) error
	Annotations(ctx context.Context, account, mailbox, reader int64) ([]storage.Annotation, error)
	Annotate(ctx context.Context, account, reader int64, entries []storage.Annotation) error
	CountFrom(ctx context.Context, mailbox int64, uid uint32) (int64, error)
	DeletedSize(ctx context.Context, mailbox int64) (int64, error)
}

// Folders answers the commands about the mailboxes that one client can see.
type Folders struct {
	*command.Client
	store  Store
	claims *recent.Claims
}

// New returns the folders of a client.
func New(client *command.Client, store Store, claims *recent.Claims) *Folders {
	return &Folders{client, store, claims}
}
