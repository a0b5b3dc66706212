package imap

import (
	"context"
	"slices"

	"trivet/imap/internal/selection"
	"trivet/storage"
)

// requireShare makes the session end when it loses a right on the selected mailbox of another
// account. IMAP has no way to tell a client that its selection has fewer rights now.
func (s *session) requireShare(v *selection.View) {
	if v.Mailbox.AccountID == s.Who.AccountID {
		return
	}

	store := s.server.cfg.Store
	who := s.Who
	id := v.Mailbox.ID
	rights := v.Rights

	s.conn.Login.Require(func(ctx context.Context) (bool, error) {
		shared, err := store.SharedMailboxes(ctx, who.AccountID, who.Address)
		return slices.ContainsFunc(shared, func(m storage.Shared) bool {
			return m.ID == id && m.Rights.Has(rights)
		}), err
	})
}
