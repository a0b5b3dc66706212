package fetch

import (
	"context"

	"trivet/imap/internal/selection"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	OpenItems(ctx context.Context, items []storage.Item) ([]*storage.Body, error)
}

// Fetcher writes messages and their attributes to a client.
type Fetcher struct {
	*selection.Selection
	store        Store
	excerptStore ExcerptStore // nil: header fields are not cached
}

// New returns a fetcher for a client's selected mailbox. excerpts may be nil.
func New(selected *selection.Selection, store Store, excerpts ExcerptStore) *Fetcher {
	return &Fetcher{selected, store, excerpts}
}
