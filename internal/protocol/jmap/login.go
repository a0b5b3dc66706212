package jmap

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/internal/base/plaintext"
)

const barrierTimeout = 10 * time.Second

var (
	errLogin = HTTPError(http.StatusUnauthorized,
		"log in with your address and a password, or with a bearer token")
	errScope = HTTPError(http.StatusForbidden,
		"the token's scope does not cover this; log in again and ask for mail or contacts")
	errNoTLS       = HTTPError(http.StatusForbidden, "JMAP needs TLS; use https")
	errUnavailable = HTTPError(http.StatusServiceUnavailable,
		"the server is starting or cannot confirm that its data is current; try again")
)

// CatchUp waits until this node has all acknowledged writes, so that it knows every state, blob and
// password that another node has given to the client.
func (s *Server) CatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	if s.cfg.Auth() == nil || s.cfg.Barrier(ctx) != nil {
		return errUnavailable
	}
	return nil
}

// login authenticates a request by its Authorization field. A missing field does not count as a
// failed login, because many clients try that first.
func (s *Server) login(r *http.Request) (*User, error) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http sets a valid address
	channel := auth.Channel{Remote: net.TCPAddrFromAddrPort(from), Secure: true, Service: auth.ServiceJMAP}
	switch {
	case r.TLS == nil && !plaintext.Allowed(r):
		s.cfg.Auth().NoteInsecureRequest(r, auth.ServiceJMAP)
		return nil, errNoTLS
	case r.Header.Get("Authorization") == "":
		return nil, errLogin
	}
	if err := s.CatchUp(r.Context()); err != nil {
		return nil, err
	}
	switch who, err := s.identify(r, channel); {
	case err == nil:
		return s.User(r.Context(), who, oauth.Origin(r))
	case errors.Is(err, auth.ErrThrottled):
		return nil, HTTPError(http.StatusTooManyRequests, err.Error())
	case errors.Is(err, auth.ErrScope):
		return nil, errScope
	case errors.Is(err, auth.ErrUnavailable):
		return nil, errUnavailable
	}
	return nil, errLogin
}

func (s *Server) identify(r *http.Request, channel auth.Channel) (auth.Identity, error) {
	token := oauth.Bearer(r)
	name, password, ok := r.BasicAuth()
	if !ok {
		name, password, ok = oauth.ParseAPIToken(token)
	}
	if ok {
		return s.cfg.Auth().Password(r.Context(), channel, name, password)
	}
	return s.cfg.Auth().Bearer(r.Context(), channel, token)
}

// challenge tells a client how to log in, and where to get a token (RFC 9728).
func (s *Server) challenge(h http.Header, r *http.Request, p *Problem) {
	// A browser would ask for the password, remember it, and add it to the requests of any page,
	// like a cookie.
	if r.Header.Get("Sec-Fetch-Site") == "" && r.Header.Get("Origin") == "" {
		h.Add("WWW-Authenticate", `Basic realm="JMAP", charset="UTF-8"`)
	}
	bearer := `Bearer realm="JMAP"`
	if p == errScope {
		bearer += `, error="insufficient_scope"`
	} else if oauth.Bearer(r) != "" {
		bearer += `, error="invalid_token"`
	}
	if a := s.cfg.Auth(); a != nil && a.OpenIssuer(r.Context()) != "" {
		bearer += fmt.Sprintf(", resource_metadata=%q",
			oauth.Origin(r)+oauth.ResourceMetadataPath+r.URL.EscapedPath())
	}
	h.Add("WWW-Authenticate", bearer)
}
