package imap

import (
	"trivet/auth"
	"trivet/imap/internal/command"
	"trivet/internal/protocol/mailconn"
)

// login answers LOGIN (RFC 9051 section 6.2.3).
func (s *session) login(c *command.Call) error {
	c.SP()
	if !s.conn.Secure() {
		return s.refuseInsecure(c)
	}

	user := c.AString()
	c.SP()
	password := c.AString()

	if err := c.End(); err != nil {
		return err
	}

	ctx, cancel := s.Storage()
	defer cancel()

	who, err := s.conn.Password(ctx, user, password)
	if err != nil {
		return s.loginFailed(err)
	}
	return s.loginSucceeded(c, who)
}

// refuseInsecure answers LOGIN without TLS. It requests no literal, so that the client keeps its password.
func (s *session) refuseInsecure(c *command.Call) error {
	user := ""
	if _, _, literal := c.AtLiteral(); !literal {
		user = c.AString()
	}
	return command.No(loginCodes[s.conn.RefuseInsecure(user)], mailconn.NeedsTLS)
}

// loginSucceeded enters the authenticated state.
func (s *session) loginSucceeded(c *command.Call, who auth.Identity) error {
	s.bindAccount(who)
	c.Code = "CAPABILITY " + s.capabilities()
	c.Text = "Logged in"
	return nil
}

// bindAccount binds the session to an account.
func (s *session) bindAccount(who auth.Identity) {
	s.Who = who
	s.state = authenticated
	s.conn.LogIn(who)
	s.Log = s.conn.Log
	s.r.SetLimits(s.limits.loggedIn())
	s.withhold()
}

// loginFailed answers a failed login after a delay and disconnects after too many. Server-side
// failures do not count.
func (s *session) loginFailed(err error) error {
	failure, ok := s.conn.LoginFailed(err)
	if !ok {
		return err
	}

	if failure.Last {
		s.conn.Linger = true
		s.Bye("", "Too many failed logins")
	}

	if failure.Reason == auth.ErrMalformed {
		return command.Bad(failure.Text)
	}
	return command.No(loginCodes[failure.Reason], failure.Text)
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
	s.conn.LogOut()
	s.Who = auth.Identity{}
	s.state = notAuthenticated
	s.Enabled = 0
	s.Withheld = nil
	s.W.UTF8 = false
	s.r.SetLimits(s.server.limits.preAuth())
	s.Log = s.conn.Log
	c.Code = "CAPABILITY " + s.capabilities()
	return nil
}

// loginCodes maps package auth's errors to response codes.
var loginCodes = map[error]string{
	auth.ErrCredentials: "AUTHENTICATIONFAILED",
	auth.ErrDisabled:    "CONTACTADMIN",
	auth.ErrThrottled:   "LIMIT",
	auth.ErrUnavailable: "UNAVAILABLE",
	auth.ErrInsecure:    "PRIVACYREQUIRED",
	auth.ErrMechanism:   "CANNOT",
}
