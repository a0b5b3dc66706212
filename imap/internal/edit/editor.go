package edit

import (
	"context"
	"io"
	"time"

	"trivet/imap/internal/folder"
	"trivet/imap/internal/selection"
	"trivet/imap/internal/urlauth"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	Account(ctx context.Context, id int64) (storage.Account, error)
	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	Append(
		ctx context.Context, mailbox int64, c *storage.Content, flags storage.Flags, keywords []string, date time.Time,
	) (storage.Appended, error)
	AppendAll(
		ctx context.Context, mailbox int64, messages []storage.NewMessage, replace int64, replaceUID uint32,
	) ([]storage.Appended, error)
	Copy(ctx context.Context, src int64, uids []storage.Range, dst int64) (storage.Copied, error)
	Move(ctx context.Context, src int64, uids []storage.Range, dst int64) (storage.Copied, error)
	Expunge(ctx context.Context, mailbox int64, uids []storage.Range) ([]uint32, error)
}

// Editor appends, flags, copies, moves and expunges messages.
type Editor struct {
	*selection.Selection
	store   Store
	folders *folder.Folders
	urls    *urlauth.Resolver
	finish  Finish

	held []*change     // of commands with the same name
	took time.Duration // the last write of held changes
}

// New returns an editor for a client's mailboxes.
func New(selected *selection.Selection, store Store, folders *folder.Folders, urls *urlauth.Resolver, finish Finish) *Editor {
	return &Editor{Selection: selected, store: store, folders: folders, urls: urls, finish: finish}
}
