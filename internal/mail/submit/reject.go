package submit

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/sieve"
	"trivet/storage"
	"trivet/storage/message"
)

// failedAuthentication matches Authentication-Results that show a forged sender.
var failedAuthentication = lazyregexp.New(`\b(spf=(soft)?|dmarc=)fail\b`)

// Reject sends a bounce (RFC 3464) which says that r.Sender has rejected the delivered message with
// the given header. It ignores r.To and r.Message. Like an automatic reply, the bounce never goes to
// a mailing list, a program or a forged sender; for those Reject returns an error.
func (s *Service) Reject(ctx context.Context, r Request, header []byte, reason string) error {
	to := returnPath(header)
	if !mayBounce(to, recordedStanding(to, header), header) {
		return refuse(550, 7, 1, "No bounce is sent for an automatic message or to a forged sender")
	}

	// Send adds the date, so a retry is recognised as a duplicate.
	bounce, err := s.bounce(to, header, rejectedRecipient{r.Sender, fmt.Sprintf("%.200s", singleLine(reason))}).Bytes()
	if err != nil {
		return refuse(501, 1, 0, "The bounce cannot be written: "+Printable(err.Error()))
	}

	r.To = []string{to.String()}
	r.NullSender = true
	r.Message = bytes.NewReader(bounce)
	return s.Send(ctx, r)
}

// mayBounce reports whether a rejected message may be returned to the sender to: not to the null
// sender, a program, a mailing list or a forged address, even if only an earlier server says so.
func mayBounce(to envelope.Path, s standing, header []byte) bool {
	return !to.IsNull() && s != forgedSender && !isAutomatedSender(to.Local) && !summarize(header).automatic &&
		!slices.ContainsFunc(message.AllHeaders(header, "Authentication-Results"), failedAuthentication.MatchString)
}

// rejectedRecipient is a recipient that has rejected a message.
type rejectedRecipient struct{ address, reason string }

// bounce returns the report, without a date, that recipients have rejected a message. The first of
// them is its author.
func (s *Service) bounce(to envelope.Path, header []byte, recipients ...rejectedRecipient) *compose.Message {
	quoted := message.WithoutFields(header, func(f message.Field) bool {
		return matchName(f, singleFields) == ""
	})

	var texts []string
	status := "Reporting-MTA: dns; " + s.cfg.Hostname + "\n"
	for _, r := range recipients {
		texts = append(texts, "Your message to "+r.address+" was rejected: "+r.reason)
		status += "\nFinal-Recipient: rfc822; " + r.address + "\nAction: failed\nStatus: 5.7.1\n"
	}

	return &compose.Message{
		From:          compose.Addresses(recipients[0].address)[0],
		To:            compose.Addresses(to.String()),
		Subject:       "Your message was rejected",
		ID:            s.messageID(sha256.Sum256(header), "reject "+recipients[0].address),
		AutoSubmitted: "auto-replied",
		Body: compose.Report("delivery-status",
			compose.Verbatim("text/plain; charset=utf-8", []byte(strings.Join(texts, "\n\n"))),
			compose.Verbatim("message/delivery-status", []byte(status)),
			compose.Verbatim("text/rfc822-headers", quoted)),
	}
}

// rejection returns the refusal for a message that goes only to accounts whose scripts reject it, and
// otherwise nil: SMTP has one reply for all recipients (RFC 5429 section 2.1.2).
func (m *Message) rejection() (refusal *Error) {
	for _, c := range m.copies {
		if c.refusal != nil {
			continue
		}
		if c.key != "" || c.leavesSystem() || len(c.missing) > 0 {
			return nil
		}

		for _, d := range c.decisions {
			reject := d.Rejection()
			if reject == nil {
				return nil
			}
			refusal = refuse(550, 7, 1,
				"Rejected by the recipient's filter: "+Printable(singleLine(reject.Text)))
		}
	}
	return refusal
}

// addBounces adds a bounce for each script that has rejected an accepted message. They are stored with
// the message, so that none is lost.
func (t *Transaction) addBounces(ctx context.Context, m *Message) error {
	done := map[int64]bool{}
	for _, r := range m.responses {
		if r.Verb == sieve.Reject && !done[r.account] && mayBounce(t.sender.Path, t.standing(m), m.header) {
			done[r.account] = true
			if err := t.addBounce(ctx, m, r.account); err != nil {
				return Temporary(err)
			}
		}
	}
	return nil
}

// addBounce adds to m's copies the bounce for the rejections by the account id, unless the sender
// cannot get mail.
func (t *Transaction) addBounce(ctx context.Context, m *Message, id int64) error {
	s := t.service
	account, err := s.cfg.Store.Account(ctx, id)
	if err != nil {
		return err
	}

	to, err := s.replyTo(ctx, t.sender.Path, t.source.User.ID)
	if err != nil || !to.Known() {
		return err
	}

	bounce := s.bounce(t.sender.Path, m.header, m.rejectedBy(account)...)
	bounce.Date = m.received
	c := messageCopy{key: "reject " + account.Address, scripted: true, accounts: accountIDs(to.Accounts),
		external: queueEntries(to.Remote, storage.NotifyNever), noticeRoute: to.Route}
	c.notice, err = s.signed(ctx, bounce)
	m.copies = append(m.copies, c)
	return err
}

// rejectedBy returns the recipients for which an account's script has rejected the message.
func (m *Message) rejectedBy(account storage.Account) (all []rejectedRecipient) {
	for _, r := range m.responses {
		if r.Verb != sieve.Reject || r.account != account.ID {
			continue
		}
		if !strings.Contains(r.to, "@") { // unknown, or a bare <postmaster>
			r.to = account.Address
		}
		all = append(all, rejectedRecipient{r.to, fmt.Sprintf("%.2000s", r.Text)})
	}
	return all
}

// rejects reports whether an account's script has rejected the message for a recipient.
func (m *Message) rejects(account int64, to envelope.Path) bool {
	return slices.ContainsFunc(m.responses, func(r response) bool {
		return r.Verb == sieve.Reject && r.account == account && r.to == to.String()
	})
}
