package assistant

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/auth/oauth"
	"trivet/internal/base/plaintext"
	"trivet/internal/feature/assistant/state"
	"trivet/storage"
	"trivet/storage/identity"
)

// service is not among [auth.Services], because no password opens it.
const service auth.Service = oauth.MCP

// caller is the assistant behind one request.
type caller struct {
	*Server
	account  storage.Account
	device   int64
	choice   Choice
	remote   string
	origin   string // of the pages that results link to
	identity auth.Identity
	watch    *auth.Connection
}

// login authenticates a request by its bearer token.
func (s *Server) login(r *http.Request) (*caller, error) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http sets a valid address
	channel := auth.Channel{Remote: net.TCPAddrFromAddrPort(from), Secure: true, Service: service}
	if r.TLS == nil && !plaintext.Allowed(r) {
		return nil, errNoTLS
	}

	ctx := r.Context()
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	if allowed, err := Allowed(ctx, s.Store); !allowed {
		return nil, cmp.Or(err, error(errOff))
	}

	d, err := s.deviceOf(ctx, oauth.Bearer(r))
	if err != nil || !oauth.Has(d.Scope, oauth.MCP) {
		return nil, cmp.Or(err, error(errLogin))
	}

	c := &caller{Server: s, device: d.ID, choice: parseChoice(d.Scope), remote: from.Addr().String()}
	c.account, err = s.Store.Account(ctx, d.Account)
	if err != nil || c.account.Disabled {
		return nil, cmp.Or(err, error(errLogin))
	}

	c.origin, err = s.Issuer.URL(ctx)
	if err != nil {
		return nil, err
	}

	credential := auth.Credential{Kind: auth.KindToken, Name: d.Name, Device: d.ID, Valid: c.isConnected}
	c.identity, err = s.Connections.Identify(c.account, channel, credential)
	return c, err
}

// deviceOf returns the device of a made token or an access token; the zero value if there is none.
func (s *Server) deviceOf(ctx context.Context, token string) (identity.Device, error) {
	if strings.HasPrefix(token, state.TokenPrefix) && !strings.Contains(token, ".") { // DeviceOf ignores what follows a dot
		return s.Store.Identities.DeviceOf(ctx, token)
	}

	grant, _, err := s.Issuer.Verify(ctx, issuer.Access, token)
	switch {
	case errors.Is(err, auth.ErrCredentials):
		return identity.Device{}, nil
	case err != nil:
		return identity.Device{}, err
	}
	return s.Store.Identities.Device(ctx, grant.Account, grant.Device)
}

func (c *caller) isConnected(ctx context.Context) (bool, error) {
	d, err := c.Store.Identities.Device(ctx, c.account.ID, c.device)
	return d.ID != 0, err
}
