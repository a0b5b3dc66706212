package fetch

import (
	"context"

	"trivet/imap/internal/selection"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	OpenItems(ctx context.Context, items []storage.Item) ([]*storage.Body, error)
	Excerpts(kind string) *storage.Excerpts
}

// Fetcher writes messages and their attributes to a client.
type Fetcher struct {
	*selection.Selection
	store Store
}

// New returns a fetcher for a client's selected mailbox.
func New(selected *selection.Selection, store Store) *Fetcher {
	return &Fetcher{selected, store}
}
