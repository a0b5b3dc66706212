package smtp

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/auth"
	"trivet/storage"
)

// rcptCommand is RCPT as the client sent it.
type rcptCommand struct {
	to       path
	notify   storage.Notify // NOTIFY (RFC 3461 section 4.1); 0: not said
	original string         // ORCPT (RFC 3461 section 4.2) as received; empty: not said
}

// rcpt checks RCPT and gives go-smtp the path alone.
func (c *connection) rcpt(arg []byte) ([]byte, *reply) {
	if !c.s.accepted {
		return nil, errNoMail
	}
	rest, ok := cutFold(arg, "TO:")
	if !ok {
		return nil, errRcptSyntax
	}
	to, params, ok := parsePath(string(rest))
	if !ok || to == (path{}) {
		return nil, errRecipient
	}
	r := rcptCommand{to: to}
	if refusal := r.parameters(params, c.s); refusal != nil {
		return nil, refusal
	}
	if to.international && !c.s.mail.utf8 {
		return nil, errNeedUTF8
	}
	c.s.rcpt = r
	shown := to
	if shown.domain == "" {
		shown.domain = c.s.server.cfg.Hostname // go-smtp wants one
	}
	return []byte("RCPT TO:<" + shown.String() + ">\r\n"), nil
}

// parameters reads what follows the path: those of DSN, from users.
func (r *rcptCommand) parameters(s string, session *session) *reply {
	if s != "" && s[0] != ' ' {
		return errRcptSyntax
	}
	for field := range strings.FieldsSeq(s) {
		name, value, _ := strings.Cut(field, "=")
		if !session.submits() {
			return errParameter
		}
		switch strings.ToUpper(name) {
		case "NOTIFY":
			if r.notify != 0 {
				return errParamValue
			}
			var ok bool
			if r.notify, ok = parseNotify(value); !ok {
				return errParamValue
			}
		case "ORCPT":
			if r.original != "" || !isOriginal(value) {
				return errParamValue
			}
			r.original = value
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
		strings.ContainsFunc(kind, func(c rune) bool { return !isAlphanumeric(c) && c != '-' }) {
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
	to := s.rcpt.to
	r := recipient{path: to, notify: s.rcpt.notify, original: s.rcpt.original}
	refusal := s.resolve(&r)
	if refusal == nil {
		s.rcpts = append(s.rcpts, r)
		return nil
	}
	if refusal.Code >= 500 {
		s.refusals++
		refusal = s.slowDown(refusal)
	}
	s.tell(refusal, r)
	s.server.log.LogAttrs(s.server.ctx, slog.LevelInfo, "recipient refused", slog.String("id", s.transaction),
		slog.String("sender", s.mail.from.String()), slog.String("recipient", to.String()),
		slog.String("remote", s.remote.String()), slog.Int("code", refusal.Code), slog.String("reply", refusal.Message))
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

// resolve finds where mail to a recipient goes.
func (s *session) resolve(r *recipient) *reply {
	r.domain = r.path.domain
	if s.submits() && int64(len(s.rcpts)) >= s.mayAddress {
		return answer(452, 4, 7, 1, "That is as many recipients as you may have in this hour")
	}
	if strings.HasPrefix(r.path.domain, "[") {
		return s.elsewhere(r) // no domain has an address literal for a name
	}
	// A rewritten sender of ours is never the catch-all's.
	sender, err := s.server.cfg.restore(s.server.ctx, r.path.local)
	switch {
	case err == nil:
		return s.comingBack(r, sender)
	case errors.Is(err, errSRSExpired):
		return errNoUser
	case !errors.Is(err, errNoSRS) && !errors.Is(err, errNoSRSKey):
		return s.temporary(err)
	}
	switch err := s.server.lookup(s.server.ctx, r); {
	case err != nil:
		return s.failure(err)
	case !r.to.Local:
		return s.elsewhere(r)
	case !r.to.Known():
		return errNoUser
	case r.to.Full(s.mail.size):
		return errOverQuota
	}
	return nil
}

// hosts reports whether a domain is one of ours.
func (srv *Server) hosts(ctx context.Context, domain string) bool {
	to, err := srv.cfg.Store.Resolve(ctx, "postmaster@"+domain)
	return err != nil || to.Local
}

// comingBack accepts a failure of what was forwarded under a rewritten sender.
func (s *session) comingBack(r *recipient, to path) *reply {
	if s.mail.from != (path{}) || !s.server.hosts(s.server.ctx, r.path.domain) {
		return errNoUser
	}
	r.to, r.returned = storage.Recipient{Local: true, Remote: []string{to.String()}}, true
	return nil
}

// lookup resolves r. <postmaster> is the first there is: that of the host's
// name, of a name above it, or of any hosted domain (RFC 5321 section 4.5.1).
func (srv *Server) lookup(ctx context.Context, r *recipient) (err error) {
	if r.path.domain != "" {
		r.to, err = srv.cfg.Store.Resolve(ctx, r.path.String())
		return err
	}
	var names []string
	for name := srv.cfg.Hostname; name != ""; _, name, _ = strings.Cut(name, ".") {
		names = append(names, name)
	}
	hosted, err := srv.cfg.Store.Domains(ctx)
	if err != nil {
		return err
	}
	for _, d := range hosted {
		names = append(names, d.Name)
	}
	for _, r.domain = range names {
		r.to, err = srv.cfg.Store.Resolve(ctx, r.path.local+"@"+r.domain)
		if err != nil || r.to.Known() {
			return err
		}
	}
	r.to = storage.Recipient{Local: true}
	return nil
}
