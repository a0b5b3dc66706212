package mail

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/mail"
	"strings"
	"time"

	"trivet/format/recipient"
	service "trivet/internal/mail"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/readable"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/richtext"
)

// maxHeader limits the text of one field of a form, in bytes.
const maxHeader = 64 << 10

// draft is a message as the compose form holds it.
type draft struct {
	draftBody
	From        mail.Address
	To, Cc, Bcc string // as typed
	Subject     string
	Receipt     bool // the message requests a read receipt
	InReplyTo   string
	References  string
	ID          string // the Message-ID, which stays the same when the draft is saved again
	calendar    string // a reply to an invitation (RFC 5546)

	stored service.Ref // the draft's saved version, or zero
	source io.Closer   // the message that Files are read from, or nil
}

// draftFile is an attachment of a draft: an upload, or a part of a stored message.
type draftFile struct {
	Name fileName
	Size int64
	At   string // the attachment's part number in the stored draft; empty for an upload
	part compose.Part
}

// close releases the message that the draft's files are read from.
func (d *draft) close() {
	if d.source != nil {
		d.source.Close()
	}
}

// Editable returns the body as HTML for the editor.
func (d *draft) Editable() string { return cmp.Or(d.HTML, richtext.Editable(d.Text)) }

// setHTML sets the body from the editor's HTML. A body without formatting becomes plain text.
func (d *draft) setHTML(html string) error {
	if !richtext.Fits(html) {
		return web.Refusal(storage.KindTooLarge, "mail.problem-text")
	}
	html = richtext.Tidy(html)
	d.Text, d.HTML = richtext.Plain(html), ""
	if richtext.Formatted(html) {
		d.HTML = html
	}
	return nil
}

// setSender sets From. It adds the sender's logo to a signature in the body.
func (d *draft) setSender(from identity) {
	d.From = from.From()
	if from.Logo != "" {
		d.HTML = from.withLogo(d.Editable())
	}
}

// message converts the draft for the MIME writer.
func (d *draft) message() *compose.Message {
	parts := []compose.Part{d.bodyPart()}
	for _, f := range d.Files {
		parts = append(parts, f.part)
	}
	m := &compose.Message{From: d.From, Subject: d.Subject, ID: d.ID, InReplyTo: d.InReplyTo,
		References: d.References, Body: compose.Mixed(parts...)}
	m.To, m.Cc, m.Bcc = addresses(m, "To", d.To), addresses(m, "Cc", d.Cc), addresses(m, "Bcc", d.Bcc)
	if d.Receipt {
		m.ReceiptTo = []mail.Address{d.From}
	}
	return m
}

// addresses parses a field of recipients. A draft may have text there that is not yet a list of
// addresses; that is added to m as it was typed.
func addresses(m *compose.Message, name, typed string) (list []mail.Address) {
	parsed, err := recipient.Parse(typed)
	if err != nil {
		m.Fields = append(m.Fields, compose.Field{Name: name, Value: oneLine(typed)})
	}
	for _, a := range parsed {
		list = append(list, *a)
	}
	return list
}

// bodyPart returns the text and its alternatives (RFC 2046 section 5.1.4).
func (d *draft) bodyPart() compose.Part {
	text := strings.TrimSuffix(d.Text, "\n") + "\n" + d.quote.Text()
	alternatives := []compose.Part{compose.Text(text)}
	if d.HTML != "" || d.quote.HTML != "" {
		alternatives = append(alternatives, d.htmlPart())
	}
	if d.calendar != "" {
		alternatives = append(alternatives, compose.Calendar("REPLY", []byte(d.calendar)))
	}
	return compose.Alternative(alternatives...)
}

// htmlPart returns the text and the quotation as HTML, with their pictures.
func (d *draft) htmlPart() compose.Part {
	document, pictures := richtext.Document(d.Editable())
	var images []compose.Part
	used := map[string]bool{}
	for _, p := range pictures {
		id := p.ContentID()
		images, used[id] = append(images, compose.Inline(id, p.Type, compose.Data(p.Data))), true
	}
	return compose.Related(compose.HTML(d.quote.AppendTo(document)),
		append(images, d.quote.pictureParts(used)...)...)
}

// save stores a draft in place of its previous version, with a date.
func (d *draft) save(ctx context.Context, u *service.User, date time.Time) error {
	d.ID = cmp.Or(d.ID, compose.NewID(d.From.Address))
	m := d.message()
	m.Date = date
	ref, err := u.SaveDraft(ctx, m, d.stored)
	if err != nil {
		return err
	}
	d.stored = ref
	d.numberFiles()
	return nil
}

// numberFiles gives the files the numbers that they have in the stored draft.
func (b *draftBody) numberFiles() {
	for i := range b.Files {
		b.Files[i].At = readable.ChildNumber("", i+1) // the body is the first part
	}
}

// openDraft reads a message of the user's own as a draft. The caller must close it.
func openDraft(ctx context.Context, u *service.User, ref service.Ref) (*draft, error) {
	if _, err := u.OwnMailbox(ctx, ref.Mailbox); err != nil {
		return nil, err
	}
	c, err := openForEditing(ctx, u, ref)
	if err != nil {
		return nil, err
	}
	header, headerErr := c.Header()
	body, err := readDraftBody(c)
	if err := cmp.Or(err, headerErr); err != nil {
		c.Close()
		return nil, err
	}
	e := c.ParseEnvelope()
	d := &draft{draftBody: body, From: mail.Address(authorOf(e)), To: typedField(header, "To", e.To),
		Cc: typedField(header, "Cc", e.Cc), Bcc: typedField(header, "Bcc", e.Bcc),
		Subject: message.DecodeHeader(e.Subject), InReplyTo: e.InReplyTo,
		References: c.Thread.References, ID: e.MessageID, stored: ref, source: c}
	_, d.Receipt = message.FindHeader(header, service.ReceiptField)
	return d, nil
}

// openLatestDraft is like openDraft, but falls back to a newer version with a Message-ID.
func openLatestDraft(
	ctx context.Context, u *service.User, ref service.Ref, messageID string,
) (*draft, error) {
	d, err := openDraft(ctx, u, ref)
	if !errors.Is(err, service.ErrNoMessage) {
		return d, err
	}
	if ref, err = u.FindDraft(ctx, messageID); err != nil {
		return nil, err
	}
	return openDraft(ctx, u, ref)
}

// typedField returns a field of recipients for the form. Text that is not a list of addresses comes
// back as it was typed, so that it can be corrected.
func typedField(header []byte, name string, parsed []message.Address) string {
	value, _ := message.FindHeader(header, name)
	if _, err := recipient.Parse(value); err != nil {
		return message.DecodeHeader(value)
	}
	return typedList(people(parsed))
}
