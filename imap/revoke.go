package imap

import (
	"context"
	"slices"

	"trivet/storage"
)

// watchLogin makes the session end with the credential that it has logged in with.
func (s *session) watchLogin() {
	s.stream.login = s.who.Watch(s.socket, s.cancel)
}

// requireShare makes the session end when it loses a right on the selected mailbox of another
// account. IMAP has no way to tell a client that its selection has fewer rights now.
func (s *session) requireShare(v *view) {
	if v.mailbox.AccountID == s.who.AccountID {
		return
	}
	store, who, id, rights := s.server.cfg.Store, s.who, v.mailbox.ID, v.rights
	s.stream.login.Require(func(ctx context.Context) (bool, error) {
		shared, err := store.SharedMailboxes(ctx, who.AccountID, who.Address)
		return slices.ContainsFunc(shared, func(m storage.Shared) bool {
			return m.ID == id && m.Rights.Has(rights)
		}), err
	})
}
