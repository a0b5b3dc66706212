package transfer

import (
	"context"
	"errors"

	"trivet/internal/auth/remoteauth"
	"trivet/internal/feature/fetch"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail"
)

// SignInHosts returns the hosts from which users can import without a password.
func (j *ImportJobs) SignInHosts(ctx context.Context) ([]string, error) {
	if j.SignIns == nil {
		return nil, nil
	}
	return j.SignIns.SignInHosts(ctx)
}

// requireSignIn returns the error that sends the user to the provider of a server.
func (j *ImportJobs) requireSignIn(who storage.Account, from mail.Elsewhere) error {
	ctx, cancel := context.WithTimeout(context.Background(), importConnectTime)
	defer cancel()
	url, err := j.SignIns.BeginSignIn(ctx, who.ID,
		fetch.Request{Server: from.Server, User: from.User, Mailbox: from.Into, Import: true, Again: from.Again})
	if _, noClient := errors.AsType[*fetch.Failure](err); noClient {
		return mail.HitchPassword
	}
	if err != nil {
		return err
	}
	return remoteauth.SignInRequired{URL: url}
}

// ImportSignedIn starts the import for which the user has signed in. The tokens stay in memory.
func (j *ImportJobs) ImportSignedIn(who storage.Account, s fetch.Source, again bool) error {
	from := mail.Elsewhere{Server: s.Server, User: s.User, Into: s.Mailbox, Again: again}
	err := j.importServer(who, from, j.SignIns.Tokens(&s))
	if failure, ok := errors.AsType[mail.Hitch](err); failure == mail.HitchLogin {
		return web.NewPhrase("fetch.problem-login")
	} else if ok {
		return web.NewPhrase(failure.Key())
	}
	return err
}
