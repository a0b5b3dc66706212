// Package inbound reads a received message for programs: its addresses, text and attachments, the
// new part of a reply, and what a bounce or a complaint reports. It is pure.
package inbound

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"trivet/format/mailbody"
	"trivet/internal/mail/msgid"
	"trivet/storage/message"
)

// Message is the decoded content of a message. Its texts are valid UTF-8 without NUL, with LF line
// ends. Its addresses are in lower case, and nothing proves them.
type Message struct {
	MessageID string   `json:"message_id"`
	From      string   `json:"from"`
	FromName  string   `json:"from_name"`
	ReplyTo   string   `json:"reply_to"` // From, unless the message names another address
	To        []string `json:"to"`
	Cc        []string `json:"cc"`
	Subject   string   `json:"subject"`
	Text      string   `json:"text"`       // derived from HTML if there is no plain text
	HTML      string   `json:"html"`       // not sanitised
	ReplyText string   `json:"reply_text"` // Text without the answered message and the signature
	// References lists the ids of the messages that this one answers, nearest first.
	References []string `json:"references"`
	// Automatic marks mail that must not be answered automatically (RFC 3834 section 2).
	Automatic   bool         `json:"automatic"`
	Attachments []Attachment `json:"attachments"`

	texts   int  // the text parts read so far
	derived bool // Text is derived from HTML
}

// Attachment is an attached or embedded file. Its name is the sender's, and may be a path.
type Attachment struct {
	Filename    string `json:"filename"`
	ContentType string `json:"content_type"`
	ContentID   string `json:"content_id,omitempty"`
	Content     []byte `json:"content,omitempty"`
}

// Read decodes a message of size bytes. It fails only if r does.
func Read(r io.ReaderAt, size int64) (*Message, error) {
	scanned, err := message.ScanParts(io.NewSectionReader(r, 0, size))
	if err != nil {
		return nil, err
	}
	return fromParts(r, scanned)
}

// ReadStart is like [Read], but decodes only limit bytes each of plain text and of HTML, and no
// attached file. So its memory does not depend on the size of the message.
func ReadStart(r io.ReaderAt, size, limit int64) (*Message, error) {
	scanned, err := message.ScanParts(io.NewSectionReader(r, 0, size))
	if err != nil {
		return nil, err
	}
	shorten(scanned.Root, map[string]int64{"plain": limit, "html": limit})
	return fromParts(r, scanned)
}

// shorten empties the files below p, and cuts the texts to the bytes that are left for their subtype.
func shorten(p *message.Part, left map[string]int64) {
	switch {
	case p.Multipart():
		for _, child := range p.Children {
			shorten(child, left)
		}
	case isText(p):
		p.BodySize = min(p.BodySize, left[p.Subtype])
		left[p.Subtype] -= p.BodySize
	default:
		p.BodySize = 0
	}
}

func fromParts(r io.ReaderAt, scanned *message.Message) (*Message, error) {
	header, err := io.ReadAll(io.NewSectionReader(r, 0, min(scanned.HeaderSize, message.MaxHeader)))
	if err != nil {
		return nil, err
	}
	m := fromHeader(header)
	m.Automatic = m.Automatic || scanned.Root.Subtype == "report"
	if err := m.addPart(r, scanned.Root); err != nil {
		return nil, err
	}
	if strings.TrimSpace(m.Text) == "" {
		m.Text = textOf(m.HTML)
		m.derived = true
	}
	m.Answers("", "")
	return m, nil
}

// maxReferences limits Message.References.
const maxReferences = 50

func fromHeader(header []byte) *Message {
	m := &Message{
		MessageID: clean(cmp.Or(msgid.Find(field(header, "Message-ID"))...)),
		To:        addresses(header, "To"), Cc: addresses(header, "Cc"),
		Subject:   clean(message.DecodeHeader(field(header, "Subject"))),
		Automatic: isAutomatic(header),
	}
	for _, a := range message.ParseAddressList(field(header, "From")) {
		if m.From == "" {
			m.From, m.FromName = strings.ToLower(clean(a.Addr())), clean(message.DecodeHeader(a.Name))
		}
	}
	m.ReplyTo = cmp.Or(append(addresses(header, "Reply-To"), m.From)...)
	ids := msgid.Find(clean(field(header, "References") + " " + field(header, "In-Reply-To")))
	slices.Reverse(ids)
	m.References = slices.Compact(ids[:min(len(ids), maxReferences)])
	return m
}

// field returns the last field of a name, which is the one that a DKIM signature covers.
func field(header []byte, name string) (value string) {
	if all := message.AllHeaders(header, name); len(all) > 0 {
		value = all[len(all)-1]
	}
	return strings.TrimSpace(value)
}

func addresses(header []byte, name string) (list []string) {
	for _, a := range message.ParseAddressList(field(header, name)) {
		if a.Host != "" {
			list = append(list, strings.ToLower(clean(a.Addr())))
		}
	}
	return list
}

func isAutomatic(header []byte) bool {
	path, _ := message.FindHeader(header, "Return-Path")
	submitted := strings.ToLower(field(header, "Auto-Submitted"))
	return strings.TrimSpace(path) == "<>" || submitted != "" && !strings.HasPrefix(submitted, "no") ||
		field(header, "List-Id")+field(header, "X-Autoreply")+field(header, "X-Autorespond") != "" ||
		slices.Contains([]string{"bulk", "junk", "list", "auto_reply"},
			strings.ToLower(field(header, "Precedence")))
}

// isText reports whether a part belongs to the text of its message.
func isText(p *message.Part) bool {
	return p.Type == "text" && (p.Subtype == "plain" || p.Subtype == "html") && !p.Attachment() &&
		p.Filename() == ""
}

func (m *Message) addPart(r io.ReaderAt, p *message.Part) error {
	switch {
	case p.Multipart():
		for _, child := range p.Children {
			if err := m.addPart(r, child); err != nil {
				return err
			}
		}
		return nil
	case isText(p):
		return m.addText(r, p)
	}
	content, err := io.ReadAll(decoded(r, p))
	m.Attachments = append(m.Attachments, Attachment{Filename: clean(p.Filename()), Content: content,
		ContentType: clean(p.Type + "/" + p.Subtype), ContentID: clean(strings.Trim(p.ID, "<> "))})
	return err
}

func (m *Message) addText(r io.ReaderAt, p *message.Part) error {
	raw, err := io.ReadAll(message.DecodeText(p, io.NewSectionReader(r, p.BodyOffset, p.BodySize)))
	text, to := clean(string(raw)), &m.Text
	if p.Subtype == "html" {
		to = &m.HTML
	} else if strings.EqualFold(p.Params.Get("format"), "flowed") {
		text = mailbody.Unflow(text, strings.EqualFold(p.Params.Get("delsp"), "yes"))
	}
	if m.texts++; m.texts > maxTexts {
		m.Attachments = append(m.Attachments, Attachment{ContentType: "text/" + p.Subtype, Content: raw})
	} else if *to == "" {
		*to = text
	} else {
		*to += "\n" + text
	}
	return err
}

// maxTexts limits the parts that are joined to Text and HTML. Further ones become attachments.
const maxTexts = 32

// decoded returns the body of a part without its transfer encoding, if that is a known one.
func decoded(r io.ReaderAt, p *message.Part) io.Reader {
	raw := io.NewSectionReader(r, p.BodyOffset, p.BodySize)
	if body, err := message.DecodeBody(p, raw); err == nil {
		return body
	}
	return raw
}

func textOf(html string) string {
	return clean(message.TextFromHTML(strings.NewReader(html), 2*len(html)))
}

var cleaner = strings.NewReplacer("\x00", "", "\r\n", "\n")

func clean(text string) string { return strings.ToValidUTF8(cleaner.Replace(text), "\uFFFD") }
