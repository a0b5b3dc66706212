package groupware

import (
	"cmp"
	"maps"
	"net/mail"
	"slices"

	"trivet/format/itip"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/readers"
	"trivet/storage"
)

// recipientsPerMessage is well below the recipient limits of mail servers.
const recipientsPerMessage = 50

// noticeField marks the calendar in a message whose recipients' copies are already up to date.
const noticeField = "X-TRIVET-NOTICE"

// The values of noticeField. Mail to a group is also the invitation of its members on other servers.
const (
	noticeToPeople = "TRUE"
	noticeToGroup  = "GROUP"
	noticeOfAnswer = "ANSWER" // no invitation has it, so no client copies it into a reply
)

// Message is mail that scheduling sends in a user's name.
type Message struct {
	Account storage.Account
	From    string
	To      []string
	Text    []byte
	// FollowsUp asks groups to take it whatever their rules for senders say, because their members have the meeting.
	FollowsUp bool
}

// mail adds a scheduling message (RFC 6047) to the transaction, once for each language of its recipients.
func (t *transaction) mail(envelope Message, c itip.Mail) error {
	byReader, err := readers.ByLanguage(t.ctx, t.cfg.Store, envelope.Account.ID, envelope.To)
	if err != nil {
		return err
	}

	for _, reader := range slices.Sorted(maps.Keys(byReader)) {
		envelope.To = byReader[reader]
		if err := t.mailFor(reader, envelope, c); err != nil {
			return err
		}
	}
	return nil
}

// mailFor adds a message in the language of the account reader.
func (t *transaction) mailFor(reader int64, envelope Message, c itip.Mail) error {
	a, from := envelope.Account, envelope.From
	switch to, err := t.cfg.Store.Resolve(t.ctx, from); {
	case err != nil && storage.KindOf(err) != storage.KindInvalid:
		return err
	case to.Route.Masked():
		a.Name = ""
	case t.Identify(from) != a.Address:
		from = a.Address
	}
	c.DescribeZones()
	subject, text := t.describe(reader, c)
	m := compose.Message{
		From: mail.Address{Name: a.Name, Address: from}, Subject: subject, Date: t.Now,
		Body: compose.Alternative(compose.Text(text), compose.Calendar(c.Method(), c.Bytes())),
	}
	if mark := c.Text(noticeField); mark == noticeToPeople || mark == noticeOfAnswer {
		m.AutoSubmitted = "auto-generated"
	}
	for some := range slices.Chunk(envelope.To, recipientsPerMessage) {
		m.To, m.ID = compose.Addresses(some...), compose.NewID(from)
		text, err := m.Bytes()
		if err != nil {
			return &storage.Error{Op: "notify the attendees", Kind: storage.KindInvalid, Err: err}
		}
		deliveries, err := t.cfg.Submit(t.ctx, Message{a, from, some, text, envelope.FollowsUp})
		if err != nil {
			return err
		}
		t.change.Mail = append(t.change.Mail, deliveries...)
	}
	return nil
}

// withdrawMail drops the deliveries from the first on.
func (t *transaction) withdrawMail(first int) {
	for _, d := range t.change.Mail[first:] {
		d.Content.Close()
	}
	t.change.Mail = t.change.Mail[:first]
}

// notify mails local attendees about a change to their copies. The change does not depend on it,
// and it does not count against the sending limits, which a large team would exhaust.
func (t *transaction) notify(a storage.Account, from string, to []string, c itip.Mail) {
	if len(to) == 0 {
		return
	}
	c.Calendar = c.Clone()
	c.Set(noticeField, cmp.Or(c.Text(noticeField), noticeToPeople))
	first := len(t.change.Mail)
	if err := t.mail(Message{Account: a, From: from, To: to}, c); err != nil {
		t.cfg.Logger.Warn("cannot notify local attendees", "organizer", a.Address, "error", err)
	}
	for i := range t.change.Mail[first:] {
		t.change.Mail[first+i].Submission = nil
	}
}
