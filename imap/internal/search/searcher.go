package search

import (
	"context"

	"trivet/imap/internal/folder"
	"trivet/imap/internal/selection"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	Select(ctx context.Context, mailbox int64) (storage.View, error)
	Narrow(
		ctx context.Context, mailbox int64, q storage.SearchQuery,
	) (uids []uint32, ok bool, err error)
}

// Searcher finds, sorts and threads messages, and keeps some searches up to date.
type Searcher struct {
	*selection.Selection
	store   Store
	folders *folder.Folders

	contexts  []*searchContext
	additions []addition // found by the current poll, and not yet announced
}

// New returns a searcher for a client's mailboxes.
func New(selected *selection.Selection, store Store, folders *folder.Folders) *Searcher {
	return &Searcher{Selection: selected, store: store, folders: folders}
}
