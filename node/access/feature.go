package access

import (
	"context"
	"errors"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/storage"
	"trivet/web"
)

// Feature declares the credentials and connections of accounts.
func (s *Service) Feature() feature.Part {
	return feature.Part{
		Name:       "access",
		Operations: s.Operations(),
		Reads:      []string{"connection.list", "oauth.device.list"},
		Changes:    []string{"account.lock", "connection.end", "oauth.device.revoke"},
		Once:       []string{"account.lock", "oauth.device.revoke"},
		Repairs:    []string{"connection.end"},
		Peers:      s.PeerHandlers(),
		Pages: func(shell *web.Shell) error {
			s.Mount(shell)
			return nil
		},
		EarlyJobs: feature.Loop("end revoked connections", work.Internal, s.local.Run),
		Data:      accountData,
		None:      feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:       "session",
		Tables:     "web_session web_pending push_subscription jmap_subscription",
		Lock:       endSessions,
		Credential: true,
		Removal:    feature.Final,
		Departure:  feature.Ends,
		List:       feature.Unlisted,
		Restore:    feature.OmitAccess,
	},
	feature.Data{
		Kind:       "oauth-device",
		Tables:     "oauth_device",
		Lock:       revokeDevices,
		Credential: true,
		Removal:    feature.Final,
		Departure:  feature.Ends,
		List:       feature.Select("SELECT name FROM oauth_device WHERE account_id = ?"),
		Restore:    feature.OmitAccess,
	},
	feature.Data{
		Kind:       "app-password",
		Tables:     "app_password credential cram_secret imported_password",
		Lock:       revokeAppPasswords,
		Credential: true,
		Removal:    feature.Undoable,
		Departure:  feature.Ends,
		List:       feature.Select("SELECT name FROM app_password WHERE account_id = ?"),
		Restore:    feature.OmitAccess,
	},
	feature.Data{
		Kind:       "token",
		Tables:     "token",
		Lock:       revokeTokens,
		Credential: true,
		Removal:    feature.Undoable,
		Departure:  feature.Ends,
		List:       feature.Select("SELECT name FROM token WHERE account_id = ?"),
		Restore:    feature.OmitAccess,
	},
	feature.Data{
		Kind:      "second-factor",
		Tables:    "second_factor second_factor_choice recovery_code",
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      listFactors,
		Restore:   feature.OmitAccess,
	},
	feature.Records("good_login journal former_password"),
)

// endSessions also revokes the OAuth tokens, site logins and push subscriptions that depend on them.
func endSessions(ctx context.Context, l *feature.Lockout, _ feature.Data) error {
	sessions, err := l.Store.WebSessions(ctx, l.Account.ID)
	l.Sessions = len(sessions)
	return errors.Join(err, l.Store.EndWebSessions(ctx, l.Account.ID, 0))
}

func revokeDevices(ctx context.Context, l *feature.Lockout, _ feature.Data) (err error) {
	l.Devices, err = l.Store.Identities.RevokeDevices(ctx, l.Account.ID, 0)
	return err
}

func revokeAppPasswords(ctx context.Context, l *feature.Lockout, _ feature.Data) error {
	address := l.Account.Address
	have, err := l.Store.Credentials(ctx, address)

	return errors.Join(err,
		feature.RevokeEach(have.AppPasswords, &l.AppPasswords, func(p storage.AppPassword) error {
			return l.Store.RemoveAppPassword(ctx, address, p.Name)
		}))
}

func revokeTokens(ctx context.Context, l *feature.Lockout, _ feature.Data) error {
	tokens, err := l.Store.Tokens(ctx, l.Account.Address)
	return errors.Join(err, feature.RevokeEach(tokens, &l.Tokens, func(t storage.Token) error {
		return l.Store.RemoveToken(ctx, t.Address, t.Name)
	}))
}

func listFactors(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	second, err := s.SecondFactor(ctx, a.ID)
	for _, f := range second.Factors {
		items = append(items, feature.Item{Name: f.Name, Detail: f.Kind.String() + ", " + f.Created.UTC().Format("2006-01-02")})
	}
	return items, err
}
