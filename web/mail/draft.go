package mail

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"io"
	"mime"
	"mime/quotedprintable"
	"net/mail"
	"slices"
	"strings"
	"time"

	"trivet/format/recipient"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/richtext"
)

// draft is a message that is being written.
type draft struct {
	From       mail.Address
	To, Cc     string // as typed
	Bcc        string
	Subject    string
	Text       string
	HTML       string // the same with formatting, as richtext.Tidy writes it; empty: it has none
	Calendar   string // an answer to an invitation (RFC 5546)
	Report     string // the fields of a read receipt that it is
	Receipt    bool   // it asks for one
	InReplyTo  string
	References string
	ID         string // Message-ID
	Date       time.Time
	Files      []attached
	Apart      bool // it was changed elsewhere meanwhile, and is another draft now
	Gone       bool // and that one was sent or discarded, with its files
}

// attached is a file of a draft: one that was sent with the form, or one that is in a message already.
type attached struct {
	Name   fileName
	Type   string
	Size   int64
	At     string                        // number of the part that it is in the stored draft; empty: it is new
	open   func() (io.ReadCloser, error) // of what is new
	body   *storage.Body                 // where it is already
	offset int64                         // of the part there, with its header
	size   int64
}

// maxHeader bounds what is typed into one field, in octets.
const maxHeader = 64 << 10

// newMessageID is one that nobody else has.
func newMessageID(from string) string {
	var b [16]byte
	rand.Read(b[:])
	return "<" + hex.EncodeToString(b[:]) + "@" + from[strings.LastIndexByte(from, '@')+1:] + ">"
}

// editable is what it says, for the editor.
func (d *draft) editable() string { return cmp.Or(d.HTML, richtext.Editable(d.Text)) }

// setHTML has it say what the editor wrote.
func (d *draft) setHTML(written string) error {
	if !richtext.Fits(written) {
		return web.Refusal(storage.KindTooLarge, "mail.problem-text")
	}
	written = richtext.Tidy(written)
	if d.Text, d.HTML = richtext.Plain(written), ""; richtext.Formatted(written) {
		d.HTML = written
	}
	return nil
}

// entity writes a MIME part with its header.
type entity func(*bufio.Writer) error

// write writes the message (RFC 5322, RFC 2045).
func (d *draft) write(out io.Writer) error {
	kind, parts := "mixed", []entity{d.said()}
	for _, f := range d.Files {
		parts = append(parts, f.write)
	}
	if d.Report != "" {
		kind = "report; report-type=disposition-notification"
		parts = append(parts, func(w *bufio.Writer) error {
			_, err := w.WriteString("Content-Type: message/disposition-notification\r\n\r\n" +
				d.Report)
			return err
		})
	}
	w := bufio.NewWriter(out)
	d.header(w)
	if err := several(kind, parts)(w); err != nil {
		return err
	}
	return w.Flush()
}

// said is what the message says: as text, and in its other forms (RFC 2046 section 5.1.4).
func (d *draft) said() entity {
	forms := []entity{textEntity("text/plain; charset=utf-8", d.Text)}
	if d.HTML != "" {
		document, pictures := richtext.Document(d.HTML)
		related := []entity{textEntity("text/html; charset=utf-8", document)}
		for _, p := range pictures {
			related = append(related, func(w *bufio.Writer) error {
				w.WriteString("Content-Type: " + p.Type + "\r\nContent-ID: <" + p.ContentID() +
					">\r\nContent-Disposition: inline\r\n")
				return writeBase64(w, bytes.NewReader(p.Data))
			})
		}
		forms = append(forms, several(`related; type="text/html"`, related))
	}
	if d.Calendar != "" {
		forms = append(forms, textEntity("text/calendar; charset=utf-8; method=REPLY", d.Calendar))
	}
	return several("alternative", forms)
}

// several is a multipart of a subtype, or its only part.
func several(subtype string, parts []entity) entity {
	if len(parts) == 1 {
		return parts[0]
	}
	return func(w *bufio.Writer) error {
		boundary := newBoundary()
		w.WriteString("Content-Type: multipart/" + subtype + `; boundary="` + boundary + "\"\r\n")
		for _, part := range parts {
			w.WriteString("\r\n--" + boundary + "\r\n")
			if err := part(w); err != nil {
				return err
			}
		}
		_, err := w.WriteString("\r\n--" + boundary + "--\r\n")
		return err
	}
}

func newBoundary() string {
	var b [18]byte
	rand.Read(b[:])
	return "=_" + hex.EncodeToString(b[:])
}

func textEntity(kind, text string) entity {
	return func(w *bufio.Writer) error {
		w.WriteString("Content-Type: " + kind +
			"\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n")
		q := quotedprintable.NewWriter(w)
		text := strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\n") + "\n"
		if _, err := io.WriteString(q, strings.ReplaceAll(text, "\n", "\r\n")); err != nil {
			return err
		}
		return q.Close()
	}
}

// header writes the fields but for Content-Type.
func (d *draft) header(w *bufio.Writer) {
	field := func(name, value string) {
		if value != "" {
			w.WriteString(name + ": " + fold(value) + "\r\n")
		}
	}
	field("From", d.From.String())
	field("To", listed(d.To))
	field("Cc", listed(d.Cc))
	field("Bcc", listed(d.Bcc))
	field("Subject", encoded(d.Subject))
	field("Date", d.Date.Format(time.RFC1123Z))
	field("Message-ID", d.ID)
	field("In-Reply-To", oneLine(d.InReplyTo))
	field("References", oneLine(d.References))
	if d.Receipt {
		field(receiptField, d.From.String())
	}
	w.WriteString("MIME-Version: 1.0\r\n")
}

// listed is a field of addresses as it goes out. What cannot be read as such stays as it was typed, which a draft may have.
func listed(text string) string {
	list, err := recipient.Parse(text)
	if err != nil {
		return encoded(oneLine(text))
	}
	out := make([]string, len(list))
	for i, a := range list {
		out[i] = a.String()
	}
	return strings.Join(out, ", ")
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// encoded is text in encoded words where it needs them (RFC 2047).
func encoded(text string) string {
	return mime.QEncoding.Encode("utf-8", strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, text))
}

// foldAt is how long a line of a header becomes if it can be folded, in octets.
const foldAt = 76

// fold breaks a field at spaces (RFC 5322 section 2.2.3).
func fold(value string) string {
	var b strings.Builder
	length := 12
	for i, word := range strings.Split(value, " ") {
		if i > 0 {
			if length+1+len(word) > foldAt && word != "" {
				b.WriteString("\r\n")
				length = 0
			}
			b.WriteByte(' ')
			length++
		}
		b.WriteString(word)
		length += len(word)
	}
	return b.String()
}

// write writes a part: what is in a message already is copied as it is.
func (f *attached) write(w *bufio.Writer) error {
	if f.body != nil {
		return f.body.WriteRange(w, f.offset, f.size)
	}
	content, err := f.open()
	if err != nil {
		return err
	}
	defer content.Close()
	kind, _, err := mime.ParseMediaType(f.Type)
	if err != nil || strings.HasPrefix(kind, "multipart/") || strings.HasPrefix(kind, "message/") {
		kind = "application/octet-stream"
	}
	w.WriteString("Content-Type: " + kind + "\r\nContent-Disposition: " +
		strings.ReplaceAll(disposition("attachment", string(f.Name)), "; ", ";\r\n ") + "\r\n")
	return writeBase64(w, content)
}

// writeBase64 ends the header of a part and writes its content.
func writeBase64(w *bufio.Writer, content io.Reader) error {
	w.WriteString("Content-Transfer-Encoding: base64\r\n\r\n")
	lines := &lineBreaker{w: w}
	encoder := base64.NewEncoder(base64.StdEncoding, lines)
	if _, err := io.Copy(encoder, content); err != nil {
		return err
	}
	return encoder.Close()
}

// lineBreaker breaks Base64 into lines (RFC 2045 section 6.8).
type lineBreaker struct {
	w      *bufio.Writer
	length int
}

// Write implements io.Writer.
func (l *lineBreaker) Write(p []byte) (int, error) {
	n := len(p)
	for len(p) > 0 {
		if l.length == foldAt {
			l.w.WriteString("\r\n")
			l.length = 0
		}
		piece := p[:min(len(p), foldAt-l.length)]
		if _, err := l.w.Write(piece); err != nil {
			return 0, err
		}
		l.length += len(piece)
		p = p[len(piece):]
	}
	return n, nil
}

// save stores a draft in place of what it was, and returns its UID.
func (m *composer) save(ctx context.Context, mailbox int64, d *draft, replace uint32) (uint32, error) {
	pr, pw := io.Pipe()
	go func() { pw.CloseWithError(d.write(pw)) }()
	content, err := m.store.Prepare(ctx, pr)
	pr.CloseWithError(err) // what is written is read, or the writer is told
	if err != nil {
		return 0, err
	}
	defer content.Close()
	messages := []storage.NewMessage{{Content: content, Flags: storage.FlagDraft | storage.FlagSeen,
		Date: d.Date}}
	done, err := m.store.AppendAll(ctx, mailbox, messages, mailbox, replace)
	if storage.KindOf(err) == storage.KindNotFound && err != nil && replace != 0 { // it went elsewhere meanwhile: nothing that was typed is lost
		done, err = m.store.AppendAll(ctx, mailbox, messages, 0, 0)
	}
	if err != nil {
		return 0, err
	}
	return done[0].UID, nil
}

// readDraft reads a draft from its mailbox. The body is to be closed after the draft was written, for its files are in there.
func (m *backend) readDraft(ctx context.Context, mailbox int64, uid uint32) (*draft, *storage.Body, error) {
	it, err := m.one(ctx, mailbox, uid, storage.FieldEnvelope|storage.FieldStructure|storage.FieldThread)
	if err != nil {
		return nil, nil, err
	}
	root, err := message.ReadStructure(it.Structure)
	if err != nil {
		return nil, nil, &storage.Error{Op: "read draft", Err: err}
	}
	body, err := m.store.OpenBody(ctx, it.MessageID)
	if err != nil {
		return nil, nil, err
	}
	d := &draft{References: it.Thread.References}
	if e, err := message.ReadEnvelope(it.Envelope, it.Structure); err == nil {
		if from := persons(e.From); len(from) > 0 {
			d.From = mail.Address{Name: from[0].Name, Address: from[0].Address}
		}
		d.To, d.Cc, d.Bcc = typed(e.To), typed(e.Cc), typed(e.Bcc)
		d.Subject, d.InReplyTo, d.ID = message.DecodeHeader(e.Subject), e.InReplyTo, e.MessageID
	}
	header, headerErr := readHeader(body, root)
	_, d.Receipt = message.FindHeader(header, receiptField)
	d.keepUnparsed(header)
	c, err := contents(body, root, true)
	if err := cmp.Or(err, headerErr); err != nil {
		body.Close()
		return nil, nil, err
	}
	d.Text, d.HTML, d.Files = c.text, c.html, c.files
	return d, body, nil
}

// keepUnparsed takes recipients that are no addresses yet as they were typed, to be corrected.
func (d *draft) keepUnparsed(header []byte) {
	for name, into := range map[string]*string{"To": &d.To, "Cc": &d.Cc, "Bcc": &d.Bcc} {
		value, _ := message.FindHeader(header, name)
		if _, err := recipient.Parse(value); err != nil {
			*into = message.DecodeHeader(value)
		}
	}
}

// typed is a list of addresses as one would type it.
func typed(list []message.Address) string {
	var out []string
	for _, p := range persons(list) {
		out = append(out, p.Typed())
	}
	return strings.Join(out, ", ")
}

// Typed is an address with its name, in quotes where that has what separates addresses.
func (p person) Typed() string {
	switch {
	case p.Name == "" || p.Name == p.Address:
		return p.Address
	case strings.ContainsAny(p.Name, `,;:<>@()[]\".`):
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(p.Name) + `" <` + p.Address + ">"
	}
	return p.Name + " <" + p.Address + ">"
}

// content is what a message says, to go on writing with or to quote.
type content struct {
	text  string
	html  string // as richtext.Tidy writes it; empty: it has no formatting
	files []attached
}

// contents reads the text and the files of a message. With embed, the pictures that its HTML
// shows are in that, and no files.
func contents(body *storage.Body, root *message.Part, embed bool) (content, error) {
	shown := plan(root)
	var c content
	var text, rich strings.Builder
	for _, t := range shown.texts {
		part, err := readText(body, t.part, MaxText)
		if err != nil {
			return c, err
		}
		if t.part.Subtype == "html" {
			if embed {
				part, shown.inline = embedPictures(body, part, shown.inline)
			}
			part = richtext.Tidy(part)
			rich.WriteString(part)
			text.WriteString(richtext.Plain(part))
		} else {
			part = unflow(t.part, part)
			text.WriteString(part)
			rich.WriteString(richtext.Editable(part))
		}
	}
	if richtext.Formatted(rich.String()) {
		c.html = rich.String()
	}
	for _, f := range append(shown.files, shown.inline...) {
		c.files = append(c.files, attached{Name: fileName(nameOf(f.part, f.at)), Type: f.part.Type + "/" + f.part.Subtype, Size: decodedSize(f.part), At: f.at,
			body: body, offset: f.part.HeaderOffset, size: f.part.End() - f.part.HeaderOffset})
	}
	if len(c.files) == 1 && len(root.Children) == 0 { // the message itself, whose header is not that of a part
		c.files[0].body = nil
		c.files[0].open = func() (io.ReadCloser, error) {
			r, err := message.DecodeBody(root, io.NewSectionReader(body, root.BodyOffset, root.BodySize))
			return io.NopCloser(r), err
		}
	}
	c.text = strings.ReplaceAll(text.String(), "\r\n", "\n")
	return c, nil
}

// embedPictures puts pictures into the HTML that names them, and returns the others.
func embedPictures(body *storage.Body, html string, inline []numbered) (string, []numbered) {
	rest := slices.DeleteFunc(inline, func(n numbered) bool {
		source := `src="cid:` + strings.Trim(n.part.ID, "<> ") + `"`
		uses := int64(strings.Count(html, source))
		if uses == 0 || int64(len(html))+uses*decodedSize(n.part)*4/3 > richtext.MaxHTML {
			return false
		}
		data, err := io.ReadAll(decodedPart(body, n.part))
		p, ok := richtext.NewPicture(data)
		if ok = ok && err == nil; ok {
			html = strings.ReplaceAll(html, source, `src="`+p.URL()+`"`)
		}
		return ok
	})
	return html, rest
}
