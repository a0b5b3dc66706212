package sso

import (
	"context"

	accountpart "trivet/internal/feature/account/part"
	"trivet/node/journal"
	"trivet/storage"
	"trivet/storage/identity"
)

// suspension disables and enables one linked account on behalf of its directory.
type suspension struct {
	store   *storage.Store
	journal *journal.Journal
	account storage.Account
	link    identity.Link
}

func (s *Service) suspensionOf(a storage.Account, subject string) suspension {
	return suspension{s.Store, s.journal, a,
		identity.Link{Address: a.Address, Kind: kindLDAP, Subject: subject}}
}

// begin disables the account, which closes its connections, and reports whether it was enabled.
func (s suspension) begin(ctx context.Context) (done bool, err error) {
	if s.account.Disabled {
		return false, nil
	}

	// Without a password of its own, the account has no login that the directory has not ended already.
	hasPassword, err := accountpart.HasPassword(ctx, s.store, s.account.Address)
	if err == nil && hasPassword {
		err = accountpart.KeepAdministrator(ctx, s.store, s.account)
	}
	if err != nil {
		return false, err
	}
	return s.note("account.disable", s.store.Identities.Suspend(ctx, s.link))
}

// end enables the account if it is suspended, but not if an administrator has disabled it.
func (s suspension) end(ctx context.Context) (done bool, err error) {
	if !s.account.Disabled {
		return false, nil
	}
	if suspended, err := s.store.Identities.Suspended(ctx, s.account.ID); !suspended {
		return false, err
	}
	return s.note("account.enable", s.store.Identities.Resume(ctx, s.link))
}

// note journals the result of a change, unless somebody else's change has made it needless.
func (s suspension) note(operation string, result error) (done bool, err error) {
	if storage.KindOf(result) == storage.KindNotFound {
		return false, nil
	}
	s.journal.NoteChange(s.link.Kind, operation, s.account.Address, result)
	return result == nil, result
}
