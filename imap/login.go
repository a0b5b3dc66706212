package imap

import (
	"context"
	"errors"
	"time"

	"trivet/auth"
	"trivet/imap/internal/command"
)

// login answers LOGIN (RFC 9051 section 6.2.3).
func (s *session) login(c *command.Call) error {
	if !s.secure() {
		// Refuse before reading the arguments, so that a password literal is never requested.
		return command.No("PRIVACYREQUIRED", "Start TLS first")
	}
	c.SP()
	user := c.AString()
	c.SP()
	password := c.AString()
	if err := c.End(); err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	who, err := s.server.cfg.Auth.Password(ctx, s.channel(), user, password)
	if err != nil {
		return s.loginFailed(c, err)
	}
	return s.welcome(c, who)
}

// welcome enters the authenticated state.
func (s *session) welcome(c *command.Call, who auth.Identity) error {
	s.enter(who)
	c.Code = "CAPABILITY " + s.capabilities()
	c.Text = "Logged in"
	return nil
}

// enter binds the session to an account.
func (s *session) enter(who auth.Identity) {
	s.Who, s.state = who, authenticated
	s.watchLogin()
	s.Log = s.Log.With("account", who.Address)
	s.stream.loginBy = time.Time{}
	s.r.SetLimits(s.limits.loggedIn())
	s.Log.Info("imap login", "tls", s.tls)
	s.withhold()
}

// loginFailed answers a failed login after a delay and disconnects after too many. Server-side
// failures do not count.
func (s *session) loginFailed(c *command.Call, err error) error {
	for _, known := range authStatus {
		if !errors.Is(err, known.err) {
			continue
		}
		s.Log.Info("imap login failed", "reason", known.err.Error())
		if !errors.Is(err, auth.ErrUnavailable) {
			s.punish()
		}
		return known.response
	}
	return err
}

func (s *session) punish() {
	s.failures++
	ctx, cancel := context.WithTimeout(s.server.ctx, s.server.limits.AuthDelay)
	defer cancel()
	<-ctx.Done()
	if most := s.server.limits.AuthFailures; most > 0 && s.failures >= most {
		s.linger = true
		s.Bye("", "Too many failed logins")
	}
}

// logout answers LOGOUT (RFC 9051 section 6.1.3).
func (s *session) logout(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}
	s.selection.ClaimArrived()
	s.Bye("", "Good bye")
	return nil
}

// unauthenticate answers UNAUTHENTICATE (RFC 8437). It resets all session state except TLS and
// compression.
func (s *session) unauthenticate(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}
	s.selection.ClaimArrived()
	s.deselect()
	s.notifier.Stop()
	s.stream.login.Release()
	s.Who, s.state, s.Enabled, s.Withheld = auth.Identity{}, notAuthenticated, 0, nil
	s.W.UTF8 = false
	s.stream.loginBy = time.Now().Add(s.server.limits.Login)
	s.r.SetLimits(s.server.limits.preAuth())
	s.Log = s.server.log.With("remote", s.socket.RemoteAddr().String())
	c.Code = "CAPABILITY " + s.capabilities()
	return nil
}

// authStatus maps package auth's errors to responses. The first match applies.
var authStatus = []struct {
	err, response error
}{
	{auth.ErrCredentials, command.No("AUTHENTICATIONFAILED", "User name or password is wrong")},
	{auth.ErrDisabled, command.No("CONTACTADMIN", "The account is disabled")},
	{auth.ErrThrottled, command.No("LIMIT", "Too many failed logins; try again later")},
	{auth.ErrUnavailable, command.No("UNAVAILABLE", "Authentication is not available now; try again")},
	{auth.ErrMalformed, command.Bad("Malformed authentication message")},
	{auth.ErrInsecure, command.No("PRIVACYREQUIRED", "Start TLS first")},
	{auth.ErrMechanism, command.No("CANNOT", "Unknown authentication mechanism")},
}
