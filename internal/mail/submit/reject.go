package submit

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/sieve"
	"trivet/storage/message"
)

// failedAuthentication matches Authentication-Results that show a forged sender.
var failedAuthentication = regexp.MustCompile(`\b(spf=(soft)?|dmarc=)fail\b`)

// Reject sends a bounce (RFC 3464) which says that r.Sender has rejected the delivered message with
// the given header. It ignores r.To and r.Message. Like an automatic reply, the bounce never goes to
// a mailing list, a program or a forged sender; for those Reject returns an error.
func (s *Service) Reject(ctx context.Context, r Request, header []byte, reason string) error {
	to := returnPath(header)
	if !mayBounce(to, header) {
		return refuse(550, 7, 1, "No bounce is sent for an automatic message or to a forged sender")
	}
	// Send adds the date, so a retry is recognised as a duplicate.
	bounce, err := s.bounce(r.Sender, to, header, fmt.Sprintf("%.200s", singleLine(reason))).Bytes()
	if err != nil {
		return refuse(501, 1, 0, "The bounce cannot be written: "+Printable(err.Error()))
	}
	r.To, r.NullSender, r.Message = []string{to.String()}, true, bytes.NewReader(bounce)
	return s.Send(ctx, r)
}

func mayBounce(to envelope.Path, header []byte) bool {
	return !to.IsNull() && !isAutomatedSender(to.Local) && !summarize(header).automatic &&
		!slices.ContainsFunc(message.AllHeaders(header, "Authentication-Results"),
			failedAuthentication.MatchString)
}

// bounce returns the report, without a date, that recipient has rejected a message.
func (s *Service) bounce(recipient string, to envelope.Path, header []byte, reason string) *compose.Message {
	quoted := withoutFields(header, func(f message.Field) bool {
		return matchName(f, singleFields) == ""
	})
	status := fmt.Sprintf("Reporting-MTA: dns; %s\n\nFinal-Recipient: rfc822; %s\n"+
		"Action: failed\nStatus: 5.7.1\n", s.cfg.Hostname, recipient)
	return &compose.Message{
		From:          compose.Addresses(recipient)[0],
		To:            compose.Addresses(to.String()),
		Subject:       "Your message was rejected",
		ID:            s.messageID(sha256.Sum256(header), "reject "+recipient),
		AutoSubmitted: "auto-replied",
		Body: compose.Report("delivery-status",
			compose.Verbatim("text/plain; charset=utf-8", fmt.Appendf(nil,
				"Your message to %s was rejected: %s", recipient, reason)),
			compose.Verbatim("message/delivery-status", []byte(status)),
			compose.Verbatim("text/rfc822-headers", quoted)),
	}
}

// rejection returns the refusal for a message that goes only to accounts whose scripts reject it, and
// otherwise nil: SMTP has one reply for all recipients (RFC 5429 section 2.1.2).
func (m *Message) rejection() (refusal *Error) {
	for _, c := range m.copies {
		if c.key != "" || c.leavesSystem() || len(c.missing) > 0 {
			return nil
		}
		for _, d := range c.decisions {
			i := slices.IndexFunc(d.Sends, func(a sieve.Action) bool { return a.Verb == sieve.Reject })
			if i < 0 {
				return nil
			}
			refusal = refuse(550, 7, 1,
				"Rejected by the recipient's filter: "+Printable(singleLine(d.Sends[i].Text)))
		}
	}
	return refusal
}

// addBounces adds a bounce for each script that has rejected an accepted message. They are stored with
// the message, so that none is lost.
func (t *Transaction) addBounces(ctx context.Context, m *Message) error {
	for _, r := range m.responses {
		if r.Verb == sieve.Reject &&
			mayBounce(t.sender.Path, slices.Concat(m.authentication().Field, m.header)) {
			if err := t.addBounce(ctx, m, r); err != nil {
				return Temporary(err)
			}
		}
	}
	return nil
}

func (t *Transaction) addBounce(ctx context.Context, m *Message, r response) error {
	s := t.service
	account, err := s.cfg.Store.Account(ctx, r.account)
	if err != nil {
		return err
	}
	c, err := s.replyTo(ctx, t.sender.Path)
	if err != nil || c.isEmpty() {
		return err
	}
	if !strings.Contains(r.to, "@") { // unknown, or a bare <postmaster>
		r.to = account.Address
	}
	bounce := s.bounce(r.to, t.sender.Path, m.header, fmt.Sprintf("%.2000s", r.Text))
	bounce.Date = m.received
	c.key, c.scripted = "reject "+account.Address, true
	c.notice, err = s.signed(ctx, bounce)
	m.copies = append(m.copies, c)
	return err
}
