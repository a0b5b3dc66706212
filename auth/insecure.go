package auth

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"trivet/internal/base/plaintext"
)

// Protected reports whether a connection needs no TLS of its own: it is local, or a trusted proxy has
// ended the client's TLS.
func Protected(conn net.Conn) bool {
	_, proxied := conn.LocalAddr().(plaintext.BehindTLS)
	return proxied || Loopback(conn.RemoteAddr())
}

// exempt returns the accounts that may log in on a channel without TLS: the account of a registered
// device, and those with CRAM-MD5, each from its networks. They still cannot send the password itself.
func (a *Authenticator) exempt(ctx context.Context, c Channel) (accounts []int64) {
	for _, h := range a.cramHoldersAt(ctx, c) {
		accounts = append(accounts, h.AccountID)
	}

	if ip, ok := addressOf(c.Remote); ok {
		if device, err := a.directory.DeviceAccount(ctx, ip); err == nil {
			accounts = append(accounts, device.ID)
		}
	}
	return accounts
}

// lookupFor is like lookup, and fails with [ErrInsecure] if the account needs TLS on this channel.
func (a *Authenticator) lookupFor(ctx context.Context, c Channel, user string) (credential, error) {
	cred, err := a.lookup(ctx, user)
	if err != nil || c.Secure || slices.Contains(a.exempt(ctx, c), cred.AccountID) {
		return cred, err
	}

	a.attempts(Attempt{c.Remote, c.Service, cred.AccountID, cred.Address, OutcomeInsecure})
	return credential{}, ErrInsecure
}

// Names reports whether a user name is that of an account. It is false if a is nil.
func (a *Authenticator) Names(ctx context.Context, user string, account int64) bool {
	if a == nil {
		return false
	}

	cred, err := a.lookup(ctx, user)
	return err == nil && cred.known && cred.AccountID == account
}

// RefuseInsecure records that a login was refused for want of TLS, and returns [ErrInsecure]. user is
// empty if the client has not sent it.
func (a *Authenticator) RefuseInsecure(ctx context.Context, c Channel, user string) error {
	cred, _ := a.lookup(ctx, user) // after a failure, the record names no account
	if cred.known || len(a.loginsFrom(ctx, c.Remote)) > 0 {
		a.attempts(Attempt{c.Remote, c.Service, cred.AccountID, cred.Address, OutcomeInsecure})
	}
	return ErrInsecure
}

// NoteInsecureRequest is like [Authenticator.RefuseInsecure] for an HTTP request, whose caller refuses it. It
// does nothing if a is nil, as while a node starts.
func (a *Authenticator) NoteInsecureRequest(r *http.Request, service Service) {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if a == nil || err != nil {
		return
	}

	user, _, _ := r.BasicAuth()
	_ = a.RefuseInsecure(r.Context(), Channel{Remote: net.TCPAddrFromAddrPort(from), Service: service}, user)
}

// userOf returns the user name in the initial response of a mechanism that would send a secret, or "".
func userOf(mechanism string, response []byte) string {
	switch parts := strings.Split(string(response), "\x00"); {
	case mechanism == MechanismLogin:
		return string(response)
	case mechanism == MechanismPlain && len(parts) == 3:
		return parts[1]
	}

	user, _, _ := parseBearer(string(response))
	return user
}

// refusal returns the step that refuses a mechanism for want of TLS. It sends no challenge, which would
// make the client give away its secret.
func refusal(mechanism string) step {
	return func(e *Exchange, response []byte) ([]byte, step, error) {
		return nil, nil, e.auth.RefuseInsecure(e.ctx, e.channel, userOf(mechanism, response))
	}
}
