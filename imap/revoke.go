package imap

import (
	"context"
	"slices"

	"trivet/imap/internal/selection"
	"trivet/storage"
)

// watchLogin makes the session end with the credential that it has logged in with.
func (s *session) watchLogin() {
	s.stream.login = s.Who.Watch(s.socket, s.cancel)
}

// requireShare makes the session end when it loses a right on the selected mailbox of another
// account. IMAP has no way to tell a client that its selection has fewer rights now.
func (s *session) requireShare(v *selection.View) {
	if v.Mailbox.AccountID == s.Who.AccountID {
		return
	}
	store, who, id, rights := s.server.cfg.Store, s.Who, v.Mailbox.ID, v.Rights
	s.stream.login.Require(func(ctx context.Context) (bool, error) {
		shared, err := store.SharedMailboxes(ctx, who.AccountID, who.Address)
		return slices.ContainsFunc(shared, func(m storage.Shared) bool {
			return m.ID == id && m.Rights.Has(rights)
		}), err
	})
}
