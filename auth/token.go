package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"trivet/internal/auth/oauth"
)

// TokenIssuer is Trivet's own OAuth provider.
type TokenIssuer interface {
	// OwnToken checks an access token. own is false if the provider has not signed it. An expired or
	// revoked token fails with [ErrCredentials].
	OwnToken(ctx context.Context, token string) (v Voucher, own bool, err error)
	// OpenIssuer returns the provider's URL if any program may ask it for tokens, and otherwise "".
	OpenIssuer(ctx context.Context) string
}

// ErrScope is the [ErrCredentials] of a valid token whose scopes do not cover the service.
var ErrScope = fmt.Errorf("%w: the token's scope does not cover this service", ErrCredentials)

// Allows reports whether the login covers an OAuth scope. Only a token can lack one.
func (who Identity) Allows(scope string) bool { return who.scope == "" || oauth.Has(who.scope, scope) }

// OpenIssuer returns the URL at which any program may ask for tokens, or "".
func (a *Authenticator) OpenIssuer(ctx context.Context) string {
	if a.issuer == nil {
		return ""
	}
	return a.issuer.OpenIssuer(ctx)
}

// Bearer checks a token of Trivet's own provider, as from HTTP's Authorization field. The caller
// must ensure that the channel is secure.
func (a *Authenticator) Bearer(ctx context.Context, c Channel, token string) (Identity, error) {
	id, own, err := a.ownToken(ctx, c, credential{}, token)
	if !own {
		err = ErrCredentials
		a.offend(c.Remote)
		a.attempts(Attempt{Remote: c.Remote, Service: c.Service, Outcome: outcome(err)})
	}
	a.observe(outcome(err))
	return id, err
}

// ownToken logs in with a token if Trivet has signed it. Such a token is no guess, so it is not
// throttled, and a device that keeps sending an expired one does not get its network banned.
// The same holds for a revoked device's token, unless its signing key is gone.
func (a *Authenticator) ownToken(
	ctx context.Context, c Channel, cred credential, token string,
) (id Identity, own bool, err error) {
	if a.issuer == nil {
		return id, false, nil
	}
	voucher, own, err := a.issuer.OwnToken(ctx, token)
	granted := func(scope string) bool { return oauth.Has(voucher.Scope, scope) }
	switch {
	case !own:
		return id, false, nil
	case err == nil:
		cred, err = a.vouched(ctx, c.Service, cred, voucher)
	case !errors.Is(err, ErrCredentials):
		err = fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if err == nil && !slices.ContainsFunc(c.Service.rules().tokens, granted) {
		err = ErrScope
	}
	if err == nil {
		a.welcome(c.Remote, cred)
		id, err = a.identity(ctx, c, cred, voucher.proof())
		id.scope = voucher.Scope
	}
	a.attempts(Attempt{c.Remote, c.Service, cred.AccountID, cred.Address, outcome(err)})
	return id, true, err
}
