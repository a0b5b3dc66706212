package managesieve

import (
	"context"
	"strings"

	"trivet/auth"
	"trivet/internal/mail/sieve"
	"trivet/internal/protocol/mailconn"
)

// sendCapabilities sends the greeting, which is also the response to CAPABILITY.
func (s *session) sendCapabilities() {
	s.Reply(`"IMPLEMENTATION" "Trivet"`)
	s.Reply(`"SIEVE" %s`, quote(strings.Join(sieve.Extensions(), " ")))
	s.Reply(`"NOTIFY" %s`, quote(sieve.NotifyMethods))
	s.Reply(`"MAXREDIRECTS" "%d"`, sieve.MaxRedirects)
	s.Reply(`"SASL" %s`, quote(strings.Join(s.Mechanisms(), " ")))
	if s.LoggedIn() {
		s.Reply(`"OWNER" %s`, quote(s.Who.Address))
	} else if s.CanStartTLS() {
		s.Reply(`"STARTTLS"`)
	}
	s.Reply(`"UNAUTHENTICATE"`)
	s.Reply(`"VERSION" "1.0"`)
	s.Reply(`OK "Trivet ready"`)
}

func (s *session) capability(context.Context, []string) error {
	s.sendCapabilities()
	return nil
}

// startTLS answers STARTTLS, and sends the capabilities again (RFC 5804 section 2.2).
func (s *session) startTLS(context.Context, []string) error {
	if err := s.Upgrade(`OK "Begin TLS negotiation now"`); err != nil {
		return err
	}
	s.sendCapabilities()
	return nil
}

// authenticate answers AUTHENTICATE. No mechanism has a security layer, so no capabilities follow
// (RFC 5804 section 2.1).
func (s *session) authenticate(ctx context.Context, args []string) error {
	return s.finish(s.Authenticate(ctx, func() (who auth.Identity, err error) {
		var initial []byte
		if len(args) > 1 {
			if initial, err = mailconn.InitialResponse(args[1]); err != nil {
				return who, err
			}
		}
		return s.SASL(ctx, args[0], initial, s.challenge)
	}))
}

// challenge sends a SASL challenge and returns the client's response.
func (s *session) challenge(text string) (string, error) {
	s.Reply("%s", quote(text))
	words, err := s.read()
	if err != nil {
		return "", err
	}
	if len(words) != 1 || words[0].atom {
		return "", auth.ErrMalformed
	}
	return words[0].text, nil
}

func (s *session) unauthenticate(context.Context, []string) error {
	s.Unauthenticate()
	return s.finish(nil)
}

func (s *session) logout(context.Context, []string) error {
	s.Reply(`OK "Good bye"`)
	return mailconn.ErrDone
}
