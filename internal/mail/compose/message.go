// Package compose writes the mail messages that Trivet creates (RFC 5322 and MIME): drafts, bounces,
// automatic replies, invitations, reports and the mail of forms and applications.
//
// A [Message] has header fields and a tree of [Part] values. Any text is safe in any field: it
// cannot add a field, end a part or make a line longer than SMTP allows. Text is encoded, and an
// address that cannot be written is an error.
//
// Equal messages are written as equal bytes, so a retried submission is recognised as a duplicate.
// The exception is a message with a [Stored] part or an [AttachedMessage].
package compose

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/mail"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/textutil"
)

// Message is a message to be written. Empty fields are left out of the header.
type Message struct {
	From                 mail.Address
	To, Cc, Bcc, ReplyTo []mail.Address
	ReceiptTo            []mail.Address // addresses that request a read receipt (RFC 8098)
	Subject              string
	Date                 time.Time

	// ID is the Message-ID, with its angle brackets. InReplyTo and References list such ids,
	// separated by white space. They come from other messages, so an id that cannot be written is
	// skipped.
	ID, InReplyTo, References string

	AutoSubmitted string  // "auto-generated" or "auto-replied" (RFC 3834)
	Fields        []Field // further fields
	Body          Part    // the zero value is an empty text
}

// Field is a header field whose value is unstructured text.
type Field struct{ Name, Value string }

// NewID returns a random Message-ID in the domain of an address, or in a bare domain.
func NewID(address string) string {
	var random [16]byte
	rand.Read(random[:])
	return fmt.Sprintf("<%x@%s>", random, textutil.DomainOf(address))
}

// Write writes the message to w, reading attachments as it goes. After an error, what has been
// written must be discarded.
func (m *Message) Write(w io.Writer) error {
	body := m.Body
	if body.write == nil {
		body = Text("")
	}
	h := m.header()
	h.append(body.header)
	body.header = h
	return body.Write(w)
}

// Bytes returns what Write writes.
func (m *Message) Bytes() ([]byte, error) {
	var b bytes.Buffer
	if err := m.Write(&b); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

func (m *Message) header() (h header) {
	if m.From.Address != "" {
		h.addresses("From", m.From)
	}
	h.addresses("To", m.To...)
	h.addresses("Cc", m.Cc...)
	h.addresses("Bcc", m.Bcc...)
	h.addresses("Reply-To", m.ReplyTo...)
	h.text("Subject", m.Subject)
	if !m.Date.IsZero() {
		h.add("Date", m.Date.Format(time.RFC1123Z))
	}
	h.id("Message-ID", m.ID)
	h.add("In-Reply-To", messageIDs(m.InReplyTo)...)
	h.add("References", messageIDs(m.References)...)
	h.addresses("Disposition-Notification-To", m.ReceiptTo...)
	h.text("Auto-Submitted", m.AutoSubmitted)
	for _, f := range m.Fields {
		h.text(f.Name, f.Value)
	}
	h.add("MIME-Version", "1.0")
	return h
}

// messageIDs splits a list of message ids, and drops those that cannot be written.
func messageIDs(list string) []string {
	ids := strings.Fields(strings.ReplaceAll(list, "><", "> <"))
	return slices.DeleteFunc(ids, func(id string) bool { return len(id) > maxWord || hasControl(id) })
}

// Addresses converts addresses as they are written in an envelope, where the local part may be
// quoted, to addresses without names.
func Addresses(written ...string) []mail.Address {
	list := make([]mail.Address, len(written))
	for i, address := range written {
		list[i].Address = address
		if strings.HasPrefix(address, `"`) {
			if parsed, err := mail.ParseAddress("<" + address + ">"); err == nil {
				list[i] = *parsed
			}
		}
	}
	return list
}
