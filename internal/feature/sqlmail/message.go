package sqlmail

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/mail"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/msgid"
)

// Message is a row of mail_outbox, or a request of the HTTP API.
type Message struct {
	Recipient   string       `json:"recipient"`
	Subject     string       `json:"subject"`
	Text        string       `json:"text,omitempty"`
	HTML        string       `json:"html,omitempty"`
	Sender      string       `json:"sender,omitempty"`
	Cc          string       `json:"cc,omitempty"`
	Bcc         string       `json:"bcc,omitempty"`
	ReplyTo     string       `json:"reply_to,omitempty"`
	InReplyTo   string       `json:"in_reply_to,omitempty"`
	List        string       `json:"list,omitempty"`
	Attachments []Attachment `json:"attachments,omitempty"`
	SendAt      time.Time    `json:"send_at,omitzero"`

	erased bool // an erasure has cleared Recipient; the copies are still sent
}

// Attachment is a file, given as Content or as Text.
type Attachment struct {
	Filename    string `json:"filename"`
	ContentType string `json:"content_type,omitempty"`
	Content     []byte `json:"content,omitempty"`
	Text        string `json:"text,omitempty"`
	ContentID   string `json:"content_id,omitempty"` // by which the HTML shows it, after "cid:"
}

// Limits of a message.
const (
	maxAttachments = 100
	maxAddresses   = 100      // in one field
	maxField       = 64 << 10 // bytes of its addresses
	maxList        = 64       // characters
)

// DecodeJSON reads one JSON value, and refuses unknown keys.
func DecodeJSON(r io.Reader, into any) error {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if err == nil && d.More() {
		err = errors.New("more follows the first value")
	}
	return err
}

func checkList(name string) error {
	if utf8.RuneCountInString(name) > maxList || strings.ContainsFunc(name, unicode.IsControl) {
		return invalid("list can have %d characters, and no control characters", maxList)
	}
	return nil
}

// bareID matches a Message-ID without its angle brackets.
var bareID = lazyregexp.New(`^\s*([^\s<>@]+@[^\s<>@]+)\s*$`)

// draft validates m, and returns it without an ID and a date. Sender must be set.
func (m *Message) draft() (*compose.Message, error) {
	d, err := m.header()
	if err == nil {
		d.Body = m.body()
	}
	return d, err
}

// check validates m without the work of encoding its body.
func (m *Message) check() error {
	d, err := m.header()
	if err != nil {
		return err
	}
	d.ID, d.Date, d.Body = "<check@invalid>", time.Unix(0, 0), compose.Text("")
	if _, err := d.Bytes(); err != nil {
		return invalid("%w", err)
	}
	return nil
}

// header is like draft, but leaves the body out.
func (m *Message) header() (*compose.Message, error) {
	d := &compose.Message{Subject: m.Subject, AutoSubmitted: "auto-generated", To: make([]mail.Address, 1)}
	var errs [7]error
	d.From, errs[0] = parseOne("sender", m.Sender)
	d.To[0], errs[1] = parseOne("recipient", m.Recipient)
	if m.erased {
		d.To, errs[1] = nil, nil
	}
	d.Cc, errs[2] = parseList("cc", m.Cc)
	d.Bcc, errs[3] = parseList("bcc", m.Bcc)
	d.ReplyTo, errs[4] = parseList("reply_to", m.ReplyTo)
	errs[5] = checkAttachments(m.Attachments)
	errs[6] = checkList(m.List)
	ids := msgid.Find(bareID.ReplaceAllString(m.InReplyTo, "<$1>"))
	switch {
	case strings.ContainsAny(m.Sender+m.Recipient+m.Cc+m.Bcc+m.ReplyTo+m.Subject+m.InReplyTo, "\r\n"):
		return nil, invalid("addresses, subject and in_reply_to cannot have line breaks")
	case len(d.To)+len(d.Cc)+len(d.Bcc) == 0:
		return nil, invalid("the recipient has been erased")
	case m.List != "" && len(d.Cc)+len(d.Bcc) > 0:
		return nil, invalid("a message with a list has a personal link, and so no cc or bcc")
	case len(ids) > 0:
		d.InReplyTo, d.References = ids[len(ids)-1], strings.Join(ids, " ")
	case m.InReplyTo != "":
		return nil, invalid("in_reply_to must be a Message-ID, such as <1234@example.net>")
	}
	return d, cmp.Or(errs[:]...)
}
