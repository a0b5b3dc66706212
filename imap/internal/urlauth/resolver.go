package urlauth

import (
	"context"
	"time"

	"trivet/imap/internal/command"
	"trivet/imap/internal/folder"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	Items(
		ctx context.Context, mailbox int64, uids []storage.Range, fields storage.Fields, limit int,
	) ([]storage.Item, error)
	OpenBody(ctx context.Context, messageID int64) (*storage.Body, error)

	AccountByAddress(ctx context.Context, address string) (storage.Account, error)
	URLKey(ctx context.Context, account, mailbox int64) ([]byte, error)
	MakeURLKey(ctx context.Context, account, mailbox int64, replace bool) ([]byte, error)
	RemoveURLKeys(ctx context.Context, account int64) error
	URLSubmitters(ctx context.Context) ([]string, error)
}

// Resolver authorises IMAP URLs and finds what they name.
type Resolver struct {
	*command.Client
	store   Store
	folders *folder.Folders
	now     func() time.Time
}

// New returns a resolver for a client. URLs expire by the clock now.
func New(client *command.Client, store Store, folders *folder.Folders, now func() time.Time) *Resolver {
	return &Resolver{client, store, folders, now}
}
