package sqlmail

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/mail"
	"path"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/msgid"
	"trivet/storage/message"
	"trivet/storage/queue"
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
}

// Limits of a message.
const (
	maxAttachments = 100
	maxAddresses   = 100 // in one field
	maxList        = 64  // characters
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

func parseList(field, value string) (list []mail.Address, _ error) {
	if strings.TrimSpace(value) == "" {
		return nil, nil
	}
	if strings.Count(value, "@") > maxAddresses {
		return nil, invalid("%s has more than %d addresses", field, maxAddresses)
	}
	parsed, err := mail.ParseAddressList(value)
	for _, a := range parsed {
		if pathOf(*a) != "" {
			list = append(list, *a)
		}
	}
	if err != nil || len(list) < len(parsed) {
		return nil, invalid("%s is not valid: %.100q; write ann@example.net or Ann <ann@example.net>", field, value)
	}
	return list, nil
}

func parseOne(field, value string) (mail.Address, error) {
	list, err := parseList(field, value)
	if len(list) != 1 {
		return mail.Address{}, cmp.Or(err, invalid("%s must be one address", field))
	}
	return list[0], nil
}

// pathOf returns an address as an envelope has it, or "" if none can.
func pathOf(a mail.Address) string {
	if p, ok := envelope.ParseAddress(envelope.Quote(a.Address)); ok {
		return p.String()
	}
	return ""
}

// keyOf returns the form in which addresses are compared.
func keyOf(a mail.Address) string { return queue.ASCIILower(pathOf(a)) }

func checkList(name string) error {
	if utf8.RuneCountInString(name) > maxList || strings.ContainsFunc(name, unicode.IsControl) {
		return invalid("list can have %d characters, and no control characters", maxList)
	}
	return nil
}

// draft validates m, and returns it without an ID and a date. Sender must be set.
func (m *Message) draft() (*compose.Message, error) {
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
	d.Body, errs[5] = m.body()
	errs[6] = checkList(m.List)
	ids := msgid.Find(m.InReplyTo)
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
		return nil, invalid("in_reply_to must be a Message-ID with its angle brackets")
	}
	return d, cmp.Or(errs[:]...)
}

func (m *Message) body() (compose.Part, error) {
	body := compose.Text(m.Text)
	if m.HTML != "" {
		if m.Text == "" {
			body = compose.Text(message.TextFromHTML(strings.NewReader(m.HTML), len(m.HTML)))
		}
		body = compose.Alternative(body, compose.HTML(m.HTML))
	}
	if len(m.Attachments) > maxAttachments {
		return body, invalid("a message can have %d attachments", maxAttachments)
	}
	parts := []compose.Part{body}
	for _, a := range m.Attachments {
		if a.Filename == "" || len(a.Content) > 0 && a.Text != "" {
			return body, invalid("an attachment needs a filename, and either content or text")
		}
		parts = append(parts, compose.Attachment(a.Filename,
			cmp.Or(a.ContentType, mime.TypeByExtension(path.Ext(a.Filename))),
			compose.Data(append(a.Content, a.Text...))))
	}
	return compose.Mixed(parts...), nil
}
