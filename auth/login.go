package auth

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"trivet/storage"
)

// The kinds of [Credential].
const (
	KindPassword    = "password"
	KindAppPassword = "app-password"
	KindToken       = "token"   // of a database, or of OAuth 2.0
	KindSession     = "session" // of a browser
	KindDevice      = "device"  // a network that sends without login
)

// Check reports whether a credential or a right still holds. After an error it is asked again.
type Check func(context.Context) (bool, error)

// Credential is what a client has logged in with.
type Credential struct {
	Kind    string
	Name    string    // by which its owner knows it; may be empty
	Expires time.Time // zero: never
	// Valid is asked whenever the state reports a revocation for the account; nil: always valid.
	Valid Check
}

// login ties an [Identity] to its credential. It does not change, and connections may share it.
type login struct {
	Credential
	connections *Connections
	service     Service
	remote      net.Addr
	// storedKey identifies the local password that was used; nil: none was.
	storedKey    []byte
	singleFactor bool // see [Service.admits]
}

// passwordLogin is a login with the account's own password, which has no name, or an app password.
func passwordLogin(used storage.AppPassword) login {
	l := login{Credential: Credential{Kind: KindAppPassword, Name: used.Name},
		storedKey: used.Verifier.StoredKey}
	if used.Name == "" {
		l.Kind, l.singleFactor = KindPassword, true
	}
	return l
}

// Identify returns the identity of an account whose credential the caller has checked without an
// [Authenticator]. [ErrUnavailable]: this node is cut off.
func (c *Connections) Identify(
	account storage.Account, channel Channel, credential Credential,
) (Identity, error) {
	return c.identify(account, channel, login{Credential: credential})
}

func (c *Connections) identify(account storage.Account, channel Channel, l login) (Identity, error) {
	if err := c.available(); err != nil {
		return Identity{}, err
	}
	who := Identity{AccountID: account.ID, Address: account.Address, Admin: account.Admin}
	if l.Kind == KindAppPassword {
		who.AppPassword = l.Name
	}
	if c != nil {
		l.connections, l.service, l.remote = c, channel.Service, channel.Remote
		who.login = &l
	}
	return who, nil
}

// Session is [Connections.Identify] for a web session.
func (c *Connections) Session(
	account storage.Account, channel Channel, session storage.WebSession,
) (Identity, error) {
	return c.Identify(account, channel, Credential{Kind: KindSession, Expires: session.Expires,
		Valid: func(ctx context.Context) (bool, error) {
			all, err := c.cfg.Store.WebSessions(ctx, account.ID)
			same := func(s storage.WebSession) bool { return s.ID == session.ID }
			return slices.ContainsFunc(all, same), err
		}})
}

// Token is [Connections.Identify] for the secret of a database token.
func (c *Connections) Token(
	ctx context.Context, account storage.Account, channel Channel, secret string,
) (Identity, error) {
	credential := Credential{Kind: KindToken, Valid: func(ctx context.Context) (bool, error) {
		_, err := c.cfg.Store.TokenOf(ctx, secret)
		if err != nil && storage.KindOf(err) == storage.KindDenied {
			return false, nil
		}
		return err == nil, err
	}}
	if c != nil {
		token, err := c.cfg.Store.TokenOf(ctx, secret)
		if err != nil {
			return Identity{}, err
		}
		if credential.Name = token.Name; token.Expires != nil {
			credential.Expires = *token.Expires
		}
	}
	return c.Identify(account, channel, credential)
}

// revoked returns an [ErrRevoked] with its reason.
func revoked(reason string) error { return fmt.Errorf("%w: %s", ErrRevoked, reason) }

// verify returns an [ErrRevoked] if the login would be refused now, and another error if that
// cannot be told.
func (l *login) verify(ctx context.Context, account storage.Credentials, now time.Time) error {
	same := func(p storage.AppPassword) bool {
		return p.Name == l.Name && bytes.Equal(p.Verifier.StoredKey, l.storedKey)
	}
	switch {
	case account.Disabled:
		return revoked("the account is disabled")
	case l.storedKey != nil && !slices.ContainsFunc(candidates(account, l.service), same):
		return revoked("the password was changed or removed")
	case !l.service.admits(account, l.singleFactor):
		return revoked("an app password is required now")
	case l.expired(now):
		return revoked("the " + l.Kind + " has expired")
	}
	return l.Valid.require(ctx, "the "+l.Kind+" is no longer valid")
}

func (l *login) expired(now time.Time) bool { return !l.Expires.IsZero() && !now.Before(l.Expires) }

// require returns an [ErrRevoked] with a reason unless the check holds or is nil.
func (check Check) require(ctx context.Context, reason string) error {
	if check == nil {
		return nil
	}
	if holds, err := check(ctx); err != nil || holds {
		return err
	}
	return revoked(reason)
}
