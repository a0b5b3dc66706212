package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Federation checks credentials against external systems. Its methods return [ErrCredentials] for
// wrong credentials; any other error means that the check failed.
type Federation interface {
	// Offers reports whether external passwords and tokens are configured for any domain.
	Offers(ctx context.Context) (passwords, tokens bool)
	// HasPassword reports whether user's password is checked externally, by Password.
	HasPassword(ctx context.Context, user string) bool
	Password(ctx context.Context, user, password string) (Voucher, error)
	// Token checks an OAuth 2.0 access token. user may be empty.
	Token(ctx context.Context, user, token string) (Voucher, error)
}

// Voucher identifies the account whose credentials a [Federation] has verified.
type Voucher struct {
	Address      string
	SecondFactor bool // the account's second factor, if any, was verified
	// Credential limits the login's validity. If it is nil, the login lasts as long as the account.
	Credential *Credential
	Scope      string // the scopes of a token of the [TokenIssuer]

	local *proof // set if one of the account's own passwords was used
}

func (v Voucher) proof() proof {
	if v.local != nil {
		return *v.local
	}
	return proof{Credential: *cmp.Or(v.Credential, &Credential{Kind: KindPassword}),
		singleFactor: !v.SecondFactor}
}

// Person is an identity provider's description of a user.
type Person struct {
	Subject string // unique and never reassigned
	Address string
	Name    string
	Groups  []string
	Expires time.Time // expiry of the access token; zero if unknown

	// GlobalSubject is set if Subject differs between the provider's clients. It is the same for all.
	GlobalSubject string
	// GroupsUnknown means that the provider has withheld the groups, not that there are none.
	GroupsUnknown bool
}

func (a *Authenticator) offers(ctx context.Context) (passwords, tokens bool) {
	if a.federation == nil {
		return false, false
	}
	return a.federation.Offers(ctx)
}

// federatedPassword checks local passwords first, so that they work while the external server is
// down, and then asks the Federation.
func (a *Authenticator) federatedPassword(
	ctx context.Context, c Channel, cred credential, own checker, user, password string,
) (Identity, error) {
	return a.federated(ctx, c, cred, "password "+password, func() (Voucher, error) {
		if used, ok := own(); ok && cred.known {
			return Voucher{Address: cred.Address, local: new(passwordProof(used))}, nil
		}
		if len(password) > MaxPasswordLength {
			return Voucher{}, ErrCredentials
		}
		return a.federation.Password(ctx, user, password)
	})
}

// federated is like guess, for a check that may ask an external system and create the account.
func (a *Authenticator) federated(
	ctx context.Context, c Channel, claimed credential, secret string, check func() (Voucher, error),
) (id Identity, err error) {
	release, err := a.waiting.take(ctx, claimed.user)
	if err != nil {
		return id, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	defer release()
	cred, voucher := claimed, Voucher{}
	try := a.newAttempt(c, claimed, offer{secret: a.fingerprint(c, claimed, secret)})
	err = a.throttled(ctx, c, claimed.AccountID, try, func() (err error) {
		voucher, err = check() // even a repeat, since the password may have changed elsewhere
		if err == nil {
			cred, err = a.vouched(ctx, c.Service, claimed, voucher)
		} else if !errors.Is(err, ErrCredentials) {
			err = ErrUnavailable
		}
		return err
	})

	if err == nil {
		a.welcome(c.Remote, cred)
	}
	if err == nil && cred.Disabled {
		err = ErrDisabled
	}
	if err == nil {
		id, err = a.identity(ctx, c, cred, voucher.proof())
	}
	a.attempts(Attempt{c.Remote, c.Service, cred.AccountID, cred.Address, outcome(err)})
	return id, err
}

// vouched returns the voucher's account if it is the claimed account and may use the service.
func (a *Authenticator) vouched(
	ctx context.Context, service Service, claimed credential, v Voucher,
) (credential, error) {
	cred, err := a.lookup(ctx, v.Address)
	switch {
	case err != nil:
		return claimed, err
	case !cred.known, claimed.known && claimed.AccountID != cred.AccountID, !service.admits(cred.Credentials, false):
		return claimed, ErrCredentials
	case !service.admits(cred.Credentials, v.proof().singleFactor):
		return claimed, ErrSingleFactor
	}
	return cred, nil
}
