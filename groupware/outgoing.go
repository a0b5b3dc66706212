package groupware

import (
	"cmp"
	"fmt"
	"net/mail"
	"slices"
	"time"

	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/internal/mail/compose"
	"trivet/storage"
)

// recipientsPerMessage is well below the recipient limits of mail servers.
const recipientsPerMessage = 50

// Message is mail that scheduling sends in a user's name.
type Message struct {
	Account storage.Account
	From    string
	To      []string
	Text    []byte
}

// mail adds a scheduling message (RFC 6047) to the transaction.
func (t *transaction) mail(
	a storage.Account, from string, to []string, c *calendar.Calendar,
) error {
	if t.Identify(from) != a.Address {
		from = a.Address
	}
	subject := title(c.Main().Text("SUMMARY"))
	if t.cfg.Translate != nil {
		subject = t.cfg.Translate(t.ctx, a.ID, verb(c)) + ": " + subject
	}
	e := c.Main()
	summary := fmt.Sprintf("%s\n\n%s\n%s\n\n%s", subject, when(e.Start()), e.Text("LOCATION"),
		e.Text("DESCRIPTION"))
	m := compose.Message{
		From: mail.Address{Name: a.Name, Address: from}, Subject: subject, Date: t.Now,
		Body: compose.Alternative(compose.Text(summary), compose.Calendar(c.Method(), c.Bytes())),
	}
	for some := range slices.Chunk(to, recipientsPerMessage) {
		m.To, m.ID = compose.Addresses(some...), compose.NewID(from)
		text, err := m.Bytes()
		if err != nil {
			return &storage.Error{Op: "notify the attendees", Kind: storage.KindInvalid, Err: err}
		}
		deliveries, err := t.cfg.Submit(t.ctx, Message{a, from, some, text})
		if err != nil {
			return err
		}
		t.change.Mail = append(t.change.Mail, deliveries...)
	}
	return nil
}

// verb returns the translation key of the subject's prefix.
func verb(c *calendar.Calendar) string {
	switch e := c.Main(); {
	case c.Method() == itip.Cancel:
		return "meeting.cancelled"
	case c.Method() == itip.Reply:
		return cmp.Or(map[string]string{
			calendar.Accepted: "meeting.accepted", calendar.Declined: "meeting.declined",
			calendar.Tentative: "meeting.tentative",
		}[e.Attendees()[0].Status()], "meeting.reply")
	case e.Sequence() > 0:
		return "meeting.updated"
	}
	return "meeting.invitation"
}

// when formats a time in its own zone, in a language-neutral form.
func when(t calendar.Time) string {
	if t.Date {
		return t.Wall.Format(time.DateOnly)
	}
	text := t.Wall.Format("2006-01-02 15:04")
	if t.TZID != "" || !t.Floating() {
		text += " (" + cmp.Or(t.TZID, "UTC") + ")"
	}
	return text
}
