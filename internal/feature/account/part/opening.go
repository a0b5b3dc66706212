package part

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/base/opening"
	"trivet/internal/mail"
	"trivet/storage"
)

// Granted is the result of [GrantAccess].
type Granted struct {
	View
	opening.Result
	// Opened names the folders in Opens, or all of a first share.
	Opened []string `json:"opened,omitempty"`
}

// foldersOfFirstShare returns the names of an account's folders if a colleague has no access to its mail.
// What an earlier share had withheld is forgotten then.
func (p Accounts) foldersOfFirstShare(ctx context.Context, owner storage.Account, address string) ([]string, error) {
	colleague, err := p.Store.AccountByAddress(ctx, address)
	if err != nil {
		return nil, nil // the share itself reports this
	}

	shares, err := p.Mail.For(owner).Shares(ctx)
	if err != nil || slices.ContainsFunc(shares, func(s mail.Share) bool { return s.Address == colleague.Address }) {
		return nil, err
	}

	folders, err := p.Store.Mailboxes(ctx, owner.ID)
	if err != nil {
		return nil, err
	}

	var names []string
	for _, f := range folders {
		names = append(names, f.Name)
	}
	return names, nil
}

// Opens returns what a share of a whole account would open besides what it names. It is empty for an account that
// does not exist yet, and for a request that [GrantAccess] refuses.
func Opens(ctx context.Context, s *storage.Store, in AccessRequest) ([]opening.Item, error) {
	owner, ownerErr := s.AccountByAddress(ctx, in.Address)
	colleague, err := s.AccountByAddress(ctx, in.Colleague)
	grant, known := mail.GrantAt(in.Level, in.Colleague, 0)

	switch err := cmp.Or(ownerErr, err); {
	case storage.KindOf(err) == storage.KindNotFound, storage.KindOf(err) == storage.KindInvalid, !known:
		return nil, nil
	case err != nil:
		return nil, err
	}
	return mail.Opens(ctx, s, owner, colleague, grant)
}
