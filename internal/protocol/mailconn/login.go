package mailconn

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"trivet/auth"
)

// ErrCancelled means that the client has cancelled a SASL exchange.
var ErrCancelled = errors.New("authentication cancelled")

func (c *Conn) channel() auth.Channel {
	return auth.Channel{Remote: c.socket.RemoteAddr(), TLS: c.tls(), Secure: c.Secure(),
		Service: c.server.protocol.Service}
}

// Mechanisms returns the SASL mechanisms to advertise.
func (c *Conn) Mechanisms() []string { return c.server.cfg.Auth.Mechanisms(c.Ctx, c.channel()) }

// Password checks a plaintext password.
func (c *Conn) Password(ctx context.Context, user, password string) (auth.Identity, error) {
	if !c.Secure() {
		return auth.Identity{}, c.RefuseInsecure(user)
	}
	return c.server.cfg.Auth.Password(ctx, c.channel(), user, password)
}

// RefuseInsecure records a user's login that needs TLS, and returns [auth.ErrInsecure].
func (c *Conn) RefuseInsecure(user string) error {
	c.tried = true
	return c.server.cfg.Auth.RefuseInsecure(c.Ctx, c.channel(), user)
}

// NeedsTLS is the text of a refusal for [auth.ErrInsecure].
const NeedsTLS = "A login needs TLS; switch on STARTTLS or TLS in the mail client"

// InitialResponse decodes a SASL initial response. "=" means an empty response, as opposed to none.
func InitialResponse(text string) ([]byte, error) {
	if text == "=" {
		return []byte{}, nil
	}
	return decode(text)
}

func decode(text string) ([]byte, error) {
	response, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, fmt.Errorf("%w: not base64", auth.ErrMalformed)
	}
	return response, nil
}

// SASL runs an exchange to its end. response is the initial response, or nil. ask sends a challenge
// and returns the client's answer, both in base64.
func (c *Conn) SASL(
	ctx context.Context, mechanism string, response []byte, ask func(string) (string, error),
) (auth.Identity, error) {
	c.tried = true
	exchange, err := c.server.cfg.Auth.Start(ctx, mechanism, c.channel())
	if err != nil {
		return auth.Identity{}, err
	}
	for {
		challenge, done, err := exchange.Next(response)
		if err != nil || done {
			return exchange.Identity(), err
		}
		answer, err := ask(base64.StdEncoding.EncodeToString(challenge))
		if err != nil {
			return auth.Identity{}, err
		}
		if answer == "*" {
			return auth.Identity{}, ErrCancelled
		}
		if response, err = decode(answer); err != nil {
			return auth.Identity{}, err
		}
	}
}

// LogIn binds the connection to an account, and makes it end with the credential.
func (c *Conn) LogIn(who auth.Identity) {
	c.memory.Release()
	c.Login, c.loginBy = who.Watch(c.socket, c.cancel), time.Time{}
	c.Log = c.Log.With("account", who.Address)
	c.Log.Info(c.event("login"), "tls", c.tls() != nil)
}

// LogOut puts the connection into the state before login, and starts the time allowed for one.
func (c *Conn) LogOut() {
	c.Login.Release()
	c.loginBy = time.Now().Add(c.server.cfg.Limits.Login)
	c.Log = c.server.cfg.Logger.With("remote", c.socket.RemoteAddr().String())
}

// LoginFailure describes a failed login.
type LoginFailure struct {
	Reason error  // one of package auth's errors, unwrapped
	Text   string // for the client
	Last   bool   // the connection has had too many and must end
}

// loginFailures lists the reasons for a failed login. The first match applies.
var loginFailures = []LoginFailure{
	{Reason: auth.ErrCredentials, Text: "User name or password is wrong"},
	{Reason: auth.ErrDisabled, Text: "The account is disabled"},
	{Reason: auth.ErrThrottled, Text: "Too many failed logins; try again later"},
	{Reason: auth.ErrUnavailable, Text: "Authentication is not available now; try again"},
	{Reason: auth.ErrMalformed, Text: "Malformed authentication message"},
	{Reason: auth.ErrInsecure, Text: NeedsTLS},
	{Reason: auth.ErrMechanism, Text: "Unknown authentication mechanism"},
}

// LoginFailed logs a failed login and, unless the server is at fault, counts it and waits. It
// returns false if err is not one of package auth's.
func (c *Conn) LoginFailed(err error) (LoginFailure, bool) {
	for _, f := range loginFailures {
		if errors.Is(err, f.Reason) {
			reason := f.Reason.Error()
			switch {
			case errors.Is(err, auth.ErrNoDomain):
				reason, f.Text = auth.ErrNoDomain.Error(), f.Text+"; the user name is the full address"
			case errors.Is(err, auth.ErrSingleFactor):
				reason = auth.SingleFactorReason
			}

			c.Log.Info(c.event("login failed"), "reason", reason)
			f.Last = !errors.Is(err, auth.ErrUnavailable) && c.penalize()
			return f, true
		}
	}
	return LoginFailure{}, false
}

func (c *Conn) penalize() (tooMany bool) {
	limits := c.server.cfg.Limits
	select {
	case <-c.Ctx.Done():
	case <-time.After(limits.AuthDelay):
	}
	c.failures++
	return limits.AuthFailures > 0 && c.failures >= limits.AuthFailures
}
