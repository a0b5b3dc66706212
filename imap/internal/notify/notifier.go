package notify

import (
	"slices"

	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/imap/internal/selection"
	"trivet/imap/wire"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	Watch(account, mailbox int64) *storage.Watch
}

// Notifier tells a client of the events that it has asked for.
type Notifier struct {
	*selection.Selection
	store   Store
	folders *folder.Folders
	fetcher *fetch.Fetcher

	notify *notification // nil unless the client has sent NOTIFY SET
}

// New returns a notifier that is not active.
func New(selected *selection.Selection, store Store, folders *folder.Folders, fetcher *fetch.Fetcher) *Notifier {
	return &Notifier{Selection: selected, store: store, folders: folders, fetcher: fetcher}
}

// Notified returns a channel that signals pending events. It is nil if NOTIFY is not active.
func (s *Notifier) Notified() <-chan struct{} {
	if s.notify == nil {
		return nil
	}
	return s.notify.watch.C
}

// TellArrived sends the FETCH items that NOTIFY requested for new messages (RFC 5465 section 5.1).
func (s *Notifier) TellArrived(last uint32) error {
	group := s.notify.selected()
	if group == nil || group.fetch == nil {
		return nil
	}
	first, _ := slices.BinarySearch(s.View.UIDs, last+1)
	if first == len(s.View.UIDs) {
		return nil
	}
	f := *group.fetch
	return s.fetcher.FetchAll(&f, s.View,
		[]wire.Range{{Lo: uint32(first + 1), Hi: uint32(len(s.View.UIDs))}})
}
