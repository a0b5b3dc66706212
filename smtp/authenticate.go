package smtp

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"strings"
	"time"

	"trivet/auth"
	"trivet/internal/mail/submit"
)

// Authenticator verifies logins. [auth.Authenticator] implements it.
type Authenticator interface {
	Mechanisms(ctx context.Context, c auth.Channel) []string
	Start(ctx context.Context, mechanism string, c auth.Channel) (*auth.Exchange, error)
	RefuseInsecure(ctx context.Context, c auth.Channel, user string) error
}

// maxAuthLine is the length of a SASL line that RFC 4954 section 4.2 requires servers to accept.
const maxAuthLine = 12288

// authReplies maps the errors of package auth to replies (RFC 4954 section 6).
var authReplies = []struct {
	err   error
	reply *reply
}{
	{auth.ErrNoDomain, newReply(535, 5, 7, 8, "Authentication credentials invalid; the user name is the full address")},
	{auth.ErrCredentials, newReply(535, 5, 7, 8, "Authentication credentials invalid")},
	{auth.ErrDisabled, newReply(525, 5, 7, 13, "The account is disabled")},
	{auth.ErrMalformed, newReply(501, 5, 5, 2, "Malformed authentication response")},
	{auth.ErrMechanism, newReply(504, 5, 5, 4, "Unrecognized authentication mechanism")},
	{auth.ErrInsecure,
		newReply(538, 5, 7, 11, "A login needs TLS; switch on STARTTLS or TLS in the mail client")},
	{auth.ErrUnavailable, newReply(454, 4, 7, 0, "Temporary authentication failure, try again")},
}

var (
	errNeedAuth     = newReply(530, 5, 7, 0, "Authentication required")
	errNeedTLS      = newReply(530, 5, 7, 0, "Authentication required, which needs STARTTLS first")
	errAuthAlready  = newReply(503, 5, 5, 1, "Already authenticated")
	errAuthNotNow   = newReply(503, 5, 5, 1, "AUTH is not allowed during a mail transaction")
	errAuthArgument = newReply(501, 5, 5, 4, "Syntax: AUTH mechanism [initial-response]")
	errAuthBase64   = newReply(501, 5, 5, 2, "Authentication response is not base64")
	errAuthCancel   = newReply(501, 5, 7, 0, "Authentication cancelled")
	errAuthTooMany  = newReply(421, 4, 7, 0, "Too many failed logins, closing connection")
	authenticated   = newReply(235, 2, 7, 0, "Authentication successful")
)

// channel describes the connection to package auth.
func (s *session) channel() auth.Channel {
	return auth.Channel{
		Remote:          s.connection.conn.RemoteAddr(),
		TLS:             s.connection.tls,
		Secure:          s.connection.tls != nil || auth.Protected(s.connection.conn),
		Service:         auth.ServiceSubmission,
		BindingUnlisted: true, // for clients that read only the last of authLines
	}
}

// needLogin returns the refusal of mail from a client that has not logged in.
func (s *session) needLogin() *reply {
	if s.channel().Secure {
		return errNeedAuth
	}
	return errNeedTLS
}

func isNeedLogin(r *reply) bool { return r == errNeedAuth || r == errNeedTLS }

// noteMissingTLS records a mail client that leaves without TLS. If it is offered no mechanism, it tries none.
func (c *connection) noteMissingTLS() {
	s := c.session
	if s.isSubmission() && s.helo != "" && s.identity.AccountID == 0 && c.failedLogins == 0 && !s.channel().Secure {
		_ = s.server.cfg.Auth.RefuseInsecure(s.server.ctx, s.channel(), "")
	}
}

// mechanisms returns all that the client may use, with channel binding.
func (s *session) mechanisms() []string {
	c := s.channel()
	c.BindingUnlisted = false
	return s.server.cfg.Auth.Mechanisms(s.server.ctx, c)
}

// authenticate handles AUTH (RFC 4954 section 4). It bypasses go-smtp, which limits neither the
// length of lines nor the number of failures.
func (c *connection) authenticate(arg []byte) *reply {
	mechanism, initial, hasInitial := strings.Cut(string(arg), " ")
	switch {
	case !c.session.isSubmission():
		return errNoAuth
	case c.session.helo == "":
		return errHelloFirst
	case c.session.identity.AccountID != 0:
		return errAuthAlready
	case c.session.inTransaction():
		return errAuthNotNow
	case mechanism == "":
		return errAuthArgument
	}

	var response []byte
	if hasInitial {
		var ok bool
		if response, ok = decodeResponse([]byte(initial)); !ok {
			return errAuthBase64
		}
	}

	ctx, cancel := context.WithTimeout(c.session.server.ctx, c.limits.authTime())
	defer cancel()

	exchange, err := c.session.server.cfg.Auth.Start(ctx, mechanism, c.session.channel())
	if err != nil {
		return c.session.authReply(err)
	}
	return c.exchange(exchange, mechanism, response)
}

// exchange runs a SASL exchange to its end. It returns nil if it has already replied.
func (c *connection) exchange(x *auth.Exchange, mechanism string, response []byte) *reply {
	for {
		challenge, done, err := x.Next(response)
		if err != nil {
			return c.loginFailed(mechanism, err)
		}

		if done {
			c.logIn(x.Identity())
			c.session.server.log.LogAttrs(c.session.server.ctx, slog.LevelInfo, "logged in",
				slog.String("session", c.session.id), slog.String("account", c.session.identity.Address),
				slog.String("app_password", c.session.identity.AppPassword),
				slog.String("mechanism", mechanism), slog.String("remote", c.session.remote.String()),
				slog.Bool("tls", c.tls != nil))
			return authenticated
		}

		c.out = append(c.out, "334 "...)
		c.out = base64.StdEncoding.AppendEncode(c.out, challenge)
		c.out = append(c.out, "\r\n"...)

		line, err := c.readLine(earliest(deadline(c.limits.CommandTimeout), c.session.commandDeadline), true)
		if err != nil {
			c.refuseLine(err)
			return nil
		}

		text, ok := bytes.CutSuffix(line, []byte("\r\n"))
		switch {
		case !ok:
			return errBareLineEnd
		case string(text) == "*":
			return errAuthCancel
		}

		if response, ok = decodeResponse(text); !ok {
			return errAuthBase64
		}
	}
}

// logIn binds the session to an account until its credential is revoked. The zero identity logs
// out.
func (c *connection) logIn(who auth.Identity) {
	c.login.Release()
	c.login = who.Watch(c.conn, nil)
	c.session.identity = who
	c.session.device = false
}

// loginEnded returns the last reply of a session whose credential has been revoked.
func loginEnded(cause error) *reply {
	return newReply(421, 4, 7, 0, "Closing connection: "+cause.Error())
}

// decodeResponse decodes a SASL response. "=" is an empty response, which differs from a missing
// one (RFC 4954 section 4).
func decodeResponse(text []byte) ([]byte, bool) {
	if string(text) == "=" {
		return []byte{}, true
	}
	response := make([]byte, base64.StdEncoding.DecodedLen(len(text)))
	n, err := base64.StdEncoding.Strict().Decode(response, text)
	return response[:n], err == nil
}

// loginFailed delays the reply to a failed login, and ends the session after too many. A failure on
// the server's side does not count.
func (c *connection) loginFailed(mechanism string, err error) *reply {
	r := c.session.authReply(err)
	attrs := []slog.Attr{slog.String("session", c.session.id), slog.String("mechanism", mechanism),
		slog.String("remote", c.session.remote.String()), slog.Int("code", r.Code), slog.String("reply", r.Message)}
	if errors.Is(err, auth.ErrSingleFactor) {
		attrs = append(attrs, slog.String("reason", auth.SingleFactorReason))
	}
	c.session.server.log.LogAttrs(c.session.server.ctx, slog.LevelInfo, "login failed", attrs...)

	if errors.Is(err, auth.ErrUnavailable) {
		return r
	}

	c.pause(c.limits.AuthDelay)
	c.failedLogins++
	if most := c.limits.MaxFailedLogins; most > 0 && c.failedLogins >= most {
		c.out = appendReply(c.out, r)
		return errAuthTooMany
	}
	return r
}

// pause waits for d, or until the server is stopped.
func (c *connection) pause(d time.Duration) {
	ctx, cancel := context.WithTimeout(c.session.server.ctx, d)
	defer cancel()
	<-ctx.Done()
}

func (s *session) authReply(err error) *reply {
	var throttled *auth.ThrottledError
	if errors.As(err, &throttled) {
		return newReply(454, 4, 7, 0, "Too many failed logins, try again in "+
			throttled.RetryAfter.Round(time.Second).String())
	}

	for _, known := range authReplies {
		if errors.Is(err, known.err) {
			return known.reply
		}
	}
	return s.replyTo(submit.Temporary(err))
}
