package pop3

import (
	"context"
	"strings"

	"trivet/auth"
	"trivet/internal/protocol/mailconn"
)

// capabilities answers CAPA. USER and SASL are listed after login too (RFC 2449 section 5).
func (s *session) capabilities(context.Context) error {
	names := []string{"CAPA", "TOP", "UIDL", "RESP-CODES", "AUTH-RESP-CODE", "PIPELINING"}
	if mechanisms := s.Mechanisms(); len(mechanisms) > 0 {
		names = append(names, "SASL "+strings.Join(mechanisms, " "))
	}
	if s.Secure() {
		names = append(names, "USER")
	}
	if s.CanStartTLS() && !s.LoggedIn() {
		names = append(names, "STLS")
	}
	s.replyLines(names)
	return nil
}

func (s *session) replyLines(lines []string) {
	s.Reply("%s\r\n.", strings.Join(append([]string{"+OK"}, lines...), "\r\n"))
}

// startTLS answers STLS.
func (s *session) startTLS(context.Context) error {
	s.user = ""
	return s.Upgrade("+OK Begin TLS negotiation now")
}

// setUser answers USER. It refuses an insecure connection before the password is sent.
func (s *session) setUser(_ context.Context, name string) error {
	if !s.Secure() {
		_ = s.RefuseInsecure(strings.TrimSpace(name))
		return &mailconn.Refusal{Code: codeAuth, Text: mailconn.NeedsTLS, Bad: true}
	}
	if s.user = strings.TrimSpace(name); s.user == "" {
		return mailconn.Bad("USER needs your address")
	}
	s.Reply("+OK")
	return nil
}

// password answers PASS, whose argument may have spaces.
func (s *session) password(ctx context.Context, password string) error {
	user := s.user
	s.user = ""
	if user == "" {
		return mailconn.Bad("Send USER first")
	}
	return s.login(ctx, func() (auth.Identity, error) { return s.Password(ctx, user, password) })
}

// sasl answers AUTH. Without arguments it lists the mechanisms, as clients older than CAPA expect.
func (s *session) sasl(ctx context.Context, args string) error {
	mechanism, encoded, hasInitial := strings.Cut(strings.TrimSpace(args), " ")
	if mechanism == "" {
		s.replyLines(s.Mechanisms())
		return nil
	}
	return s.login(ctx, func() (who auth.Identity, err error) {
		var initial []byte
		if hasInitial {
			if initial, err = mailconn.InitialResponse(encoded); err != nil {
				return who, err
			}
		}
		return s.SASL(ctx, mechanism, initial, func(challenge string) (string, error) {
			s.Reply("+ %s", challenge)
			return mailconn.ReadLine(s.R)
		})
	})
}

func (s *session) login(ctx context.Context, check func() (auth.Identity, error)) error {
	if err := s.Authenticate(ctx, check); err != nil {
		return err
	}
	if err := s.openInbox(ctx); err != nil {
		defer s.Unauthenticate()
		return s.Failure(err)
	}
	s.Reply("+OK Logged in")
	return nil
}
