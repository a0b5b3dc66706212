package smtp

import (
	"log/slog"
	"strings"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/auth"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// rcpt checks RCPT and gives go-smtp the path alone.
func (c *connection) rcpt(arg []byte) ([]byte, *reply) {
	if !c.s.inTransaction() {
		return nil, errNoMail
	}
	rest, ok := cutFold(arg, "TO:")
	if !ok {
		return nil, errRcptSyntax
	}
	to, params, ok := envelope.ParsePath(string(rest))
	if !ok || to.IsNull() {
		return nil, errRecipient
	}
	r := submit.Recipient{Path: to}
	if refusal := c.rcptParameters(&r, params); refusal != nil {
		return nil, refusal
	}
	if to.International && !c.s.sender.UTF8 {
		return nil, errNeedUTF8
	}
	c.s.recipient = r
	shown := to
	if shown.Domain == "" {
		shown.Domain = c.s.server.cfg.Hostname // go-smtp wants one
	}
	return []byte("RCPT TO:<" + shown.String() + ">\r\n"), nil
}

// parameters reads what follows the path: those of DSN, from users.
func (c *connection) rcptParameters(r *submit.Recipient, s string) *reply {
	if s != "" && s[0] != ' ' {
		return errRcptSyntax
	}
	for field := range strings.FieldsSeq(s) {
		name, value, _ := strings.Cut(field, "=")
		if !c.s.submits() {
			return errParameter
		}
		switch strings.ToUpper(name) {
		case "NOTIFY":
			if r.Notify != 0 {
				return errParamValue
			}
			var ok bool
			if r.Notify, ok = parseNotify(value); !ok {
				return errParamValue
			}
		case "ORCPT":
			if r.Original != "" || !isOriginal(value) {
				return errParamValue
			}
			r.Original = value
		default:
			return errParameter
		}
	}
	return nil
}

// parseNotify reads NEVER, or a list of the others.
func parseNotify(value string) (storage.Notify, bool) {
	var all storage.Notify
	for word := range strings.SplitSeq(strings.ToUpper(value), ",") {
		var bit storage.Notify
		switch word {
		case "NEVER":
			return storage.NotifyNever, strings.EqualFold(value, "NEVER")
		case "SUCCESS":
			bit = storage.NotifySuccess
		case "FAILURE":
			bit = storage.NotifyFailure
		case "DELAY":
			bit = storage.NotifyDelay
		default:
			return 0, false
		}
		if all&bit != 0 {
			return 0, false
		}
		all |= bit
	}
	return all, true
}

// isOriginal checks "type;xtext".
func isOriginal(value string) bool {
	kind, text, ok := strings.Cut(value, ";")
	if !ok || kind == "" || text == "" || len(value) > storage.MaxOriginal ||
		strings.ContainsFunc(kind, func(c rune) bool { return !envelope.IsAlphanumeric(c) && c != '-' }) {
		return false
	}
	if strings.EqualFold(kind, "utf-8") { // RFC 6533 section 3 has an encoding of its own
		return isPrintable(text)
	}
	decoded, ok := decodeXtext(text)
	return ok && isPrintable(decoded)
}

// Rcpt accepts the recipient of the RCPT that the connection let through, or not.
func (s *session) Rcpt(string, *gosmtp.RcptOptions) error {
	err := s.transaction.AddRecipient(s.server.ctx, &s.recipient)
	if err == nil {
		return nil
	}
	refusal := s.replyTo(err)
	if refusal.Code >= 500 {
		s.refusals++
		refusal = s.slowDown(refusal)
	}
	s.tell(refusal, s.recipient)
	s.server.log.LogAttrs(s.server.ctx, slog.LevelInfo, "recipient refused",
		slog.String("id", s.transaction.ID()), slog.String("sender", s.sender.Path.String()),
		slog.String("recipient", s.recipient.Path.String()),
		slog.String("remote", s.remote.String()),
		slog.Int("code", refusal.Code), slog.String("reply", refusal.Message))
	return refusal
}

// slowDown makes who tries addresses wait, and ends the session after too many.
func (s *session) slowDown(refusal *reply) *reply {
	offence := auth.OffenceUnknownRecipient
	if limit := s.server.cfg.Limits.MaxRefusedRecipients; limit > 0 && s.refusals > limit {
		refusal, offence = errProbing, auth.OffenceHarvest
		s.connection.closing = true
	}
	if s.who.AccountID == 0 { // a user mistypes
		if wait := s.server.cfg.Guard.Offend(s.connection.conn.RemoteAddr(), offence); wait > 0 {
			s.connection.flush() // what is known already need not wait
			s.connection.pause(wait)
		}
	}
	return refusal
}
