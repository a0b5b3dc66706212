package imap

import (
	"errors"

	"trivet/imap/internal/command"
	"trivet/internal/protocol/mailconn"
)

// authenticate answers AUTHENTICATE (RFC 9051 section 6.2.2), with an initial response if the client
// sends one (RFC 4959).
func (s *session) authenticate(c *command.Call) error {
	c.SP()
	mechanism := c.Word()

	var initial []byte
	if c.Try(' ') {
		var err error
		if initial, err = mailconn.InitialResponse(c.AString()); err != nil {
			c.Fail("Initial response is not base64")
		}
	}

	if err := c.End(); err != nil {
		return err
	}
	if err := s.r.Finish(); err != nil {
		return err
	}

	ctx, cancel := s.Storage()
	defer cancel()

	who, err := s.conn.SASL(ctx, mechanism, initial, func(challenge string) (string, error) {
		s.W.Raw("+ " + challenge + "\r\n")
		line, err := s.r.ReadLine()
		return string(line), err
	})

	switch {
	case err == nil:
		return s.loginSucceeded(c, who)
	case errors.Is(err, mailconn.ErrCancelled):
		return command.Bad("Authentication cancelled")
	}
	return s.loginFailed(err)
}
