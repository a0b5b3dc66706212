package queue

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/mail/compose"
	"trivet/storage"
	"trivet/storage/message"
)

// original is the message that a report is about.
type original struct {
	*outgoing
	seen *message.Message // of its first maxReturned bytes
	body *storage.Body
}

func (q *reporter) openOriginal(ctx context.Context, m storage.QueueMessage) (*original, error) {
	body, err := q.cfg.Store.OpenBody(ctx, m.MessageID)
	if err != nil {
		return nil, err
	}
	o := &original{body: body}
	if o.outgoing, err = newOutgoing(body); err == nil {
		o.seen, err = message.Scan(io.NewSectionReader(body, o.skip, min(o.size(), maxReturned)))
	}
	if err != nil {
		return nil, errors.Join(err, body.Close())
	}
	return o, nil
}

// compose makes the report (RFC 3464, and RFC 6533 where addresses need UTF-8).
func (q *reporter) compose(ctx context.Context, m storage.QueueMessage, reader reportReader,
	kind storage.Notice, recipients []storage.QueueRecipient) (*ownMessage, error) {
	about, err := q.openOriginal(ctx, m)
	if err != nil {
		return nil, err
	}
	defer about.body.Close()
	if forPostmaster(recipients[0]) {
		m.Return = storage.ReturnHeaders // the text is for others
	}
	to := reader.address
	utf8 := !isASCII(to) || slices.ContainsFunc(recipients, func(r storage.QueueRecipient) bool { return !isASCII(r.Address) })
	until := m.Created.Add(q.cfg.Limits.Expire)
	words := reportText{words: q.wordsFor(ctx, m, about), kind: kind, about: about.seen, created: m.Created, until: until, recipients: recipients, host: q.cfg.Hostname}
	words.attached = kind == storage.NoticeFailed && m.Return != storage.ReturnHeaders
	out := q.newMessage("postmaster@"+q.cfg.Hostname, to, words.subject(), "auto-replied")
	out.utf8 = utf8
	thread(out, about.seen)
	text := words.text()
	if out.toPostmaster = reader.end == EndPostmaster; out.toPostmaster {
		text = fmt.Sprintf(words.words.inPlaceOf, printable(m.Sender), m.TraceID) + "\n\n" + text
	}
	status := "message/delivery-status"
	if utf8 {
		status = "message/global-delivery-status"
	}
	returned, err := about.returned(m, kind)
	if err != nil {
		return nil, err
	}
	out.Body = compose.Report("delivery-status",
		compose.Verbatim("text/plain; charset=utf-8", []byte(text)),
		compose.Verbatim(status, q.deliveryStatus(m, kind, recipients, until, utf8)),
		returned)
	return out, nil
}

// maxReferences bounds the message ids that a report refers to: the first of the thread, and the last ones.
const maxReferences = 10

// thread puts the report where mail clients show the message that it is about (RFC 5322 section 3.6.4).
func thread(out *ownMessage, about *message.Message) {
	own := messageIDs(about.Envelope.MessageID)
	if len(own) != 1 {
		return
	}
	out.InReplyTo = own[0]
	ids := append(messageIDs(about.References), own[0])
	if len(ids) > maxReferences {
		ids = append(ids[:1], ids[len(ids)-maxReferences+1:]...)
	}
	out.References = strings.Join(ids, " ")
}

// maxMessageID bounds one that is repeated, in bytes.
const maxMessageID = 500

// messageIDs are those in a field that have the form of one.
func messageIDs(field string) []string {
	return slices.DeleteFunc(strings.Fields(field), func(id string) bool {
		return len(id) < 3 || len(id) > maxMessageID || id[0] != '<' || id[len(id)-1] != '>' || !isASCII(id) || strings.ContainsFunc(id, func(c rune) bool { return c < ' ' || c == 0x7f })
	})
}

func hostSaid(r storage.QueueRecipient) string {
	if host := remoteHost(r); host != "" {
		return host + " said: " + r.Reply
	}
	return r.Reply
}

// remoteHost is the name of who said it, without its address and the TLS there was; empty: nobody did.
func remoteHost(r storage.QueueRecipient) string {
	host, _, _ := strings.Cut(r.Remote, " ")
	return strings.TrimSuffix(host, ",")
}

// deliveryStatus is the part for machines (RFC 3464 section 2).
func (q *reporter) deliveryStatus(m storage.QueueMessage, kind storage.Notice,
	recipients []storage.QueueRecipient, until time.Time, utf8 bool) []byte {
	var b bytes.Buffer
	field := func(name, value string) { fmt.Fprintf(&b, "%s: %s\r\n", name, printable(value)) }
	if m.EnvelopeID != "" {
		field("Original-Envelope-Id", decodeXtext(m.EnvelopeID))
	}
	field("Reporting-MTA", "dns; "+q.cfg.Hostname)
	field("Arrival-Date", m.Created.UTC().Format(time.RFC1123Z))
	for _, r := range recipients {
		b.WriteString("\r\n")
		if kindOf, original, ok := strings.Cut(r.Original, ";"); ok {
			field("Original-Recipient", kindOf+";"+decodeXtext(original))
		}
		field("Final-Recipient", addressType(r.Address)+r.Address)
		field("Action", actionOf(kind))
		field("Status", statusOf(kind, r.Reply))
		if host := remoteHost(r); host != "" {
			field("Remote-MTA", "dns; "+host)
		}
		if r.Reply != "" {
			said := strings.TrimPrefix(r.Reply, expired)
			if !utf8 {
				said = toASCII(said)
			}
			field("Diagnostic-Code", "smtp; "+said)
		}
		if !r.Attempted.IsZero() {
			field("Last-Attempt-Date", r.Attempted.UTC().Format(time.RFC1123Z))
		}
		if kind == storage.NoticeDelayed {
			field("Will-Retry-Until", until.UTC().Format(time.RFC1123Z))
		}
	}
	return b.Bytes()
}

// addressType is the type of RFC 3464 section 2.3.2, or RFC 6533 section 3.
func addressType(address string) string {
	if isASCII(address) {
		return "rfc822; "
	}
	return "utf-8; "
}

func toASCII(s string) string {
	return strings.Map(func(c rune) rune {
		if c >= 0x80 {
			return '?'
		}
		return c
	}, s)
}

// statusOf is the Status field (RFC 3463).
func statusOf(kind storage.Notice, said string) string {
	class := "5"
	switch kind {
	case storage.NoticeRelayed, storage.NoticeDelivered:
		return "2.0.0"
	case storage.NoticeDelayed:
		class = "4"
	}
	if strings.HasPrefix(said, expired) {
		return "4.4.7" // delivery time expired
	}
	fields := strings.Fields(said)
	if len(fields) > 1 && isEnhanced(fields[1]) && fields[1][:1] == class {
		return fields[1]
	}
	return class + ".0.0"
}

// decodeXtext undoes the encoding of RFC 3461 section 4; what is malformed stays as it is.
func decodeXtext(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '+' && i+2 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+3], 16, 8); err == nil {
				b.WriteByte(byte(n))
				i += 2
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// returned is the part with the message. Of one that is too large it has the header and the text; where the sender
// asked for no more, and in reports of what was not lost, the header alone.
func (o *original) returned(m storage.QueueMessage, kind storage.Notice) (_ compose.Part, err error) {
	data, name := []byte(nil), "message/rfc822"
	switch {
	case kind != storage.NoticeFailed || m.Return == storage.ReturnHeaders:
		data, name = o.header(), "text/rfc822-headers"
	case o.size() <= maxReturned:
		data, err = o.whole()
	default:
		data, err = o.textAlone()
	}
	if err != nil {
		return compose.Part{}, err
	}
	if !isASCII(string(headerOf(data))) { // RFC 6533 section 4
		name = map[string]string{"message/rfc822": "message/global", "text/rfc822-headers": "message/global-headers"}[name]
	}
	return compose.Verbatim(name, data), nil
}

// whole is the message, or only its text if it has long lines that cannot be shortened: a strict
// server would refuse the report for them.
func (o *original) whole() ([]byte, error) {
	var b bytes.Buffer
	if err := o.writeTo(&b); err != nil {
		return nil, err
	}
	data, err := message.ShortenLines(b.Bytes())
	if err != nil || message.ShortLines(data) {
		return data, err
	}
	return o.textAlone()
}

// header is that of the message, up to maxReturnedHeader bytes of it.
func (o *original) header() []byte {
	head := make([]byte, min(o.size(), maxReturnedHeader))
	n, _ := o.ReadAt(head, o.skip) // what cannot be read is not returned
	return headerOf(head[:n])
}

// textAlone is the message with its text in place of all that it had.
func (o *original) textAlone() ([]byte, error) {
	var b bytes.Buffer
	for f := range message.Fields(o.header()) {
		name := strings.ToLower(string(f.Name))
		mime := name == "mime-version" || strings.HasPrefix(name, "content-")
		if !mime && message.ShortLines(f.Raw) {
			b.Write(f.Raw)
		}
	}
	var decoded []byte
	if text := o.firstText(); text != nil {
		encoded := io.NewSectionReader(o.source, o.skip+text.BodyOffset, text.BodySize)
		var err error
		decoded, err = io.ReadAll(io.LimitReader(message.DecodeText(text, encoded), maxReturnedText))
		if err != nil {
			return nil, err
		}
	}
	// The MIME fields of the text continue the header.
	err := (&compose.Message{Body: compose.Text(string(decoded))}).Write(&b)
	return b.Bytes(), err
}

// firstText is what a reader sees first; nil: there is no text.
func (o *original) firstText() (text *message.Part) {
	o.seen.Root.Walk(func(p *message.Part) bool {
		if text == nil && p.Type == "text" && p.Subtype == "plain" && !p.Attachment() {
			text = p
		}
		return text == nil
	})
	return text
}

// headerOf is the header of a message, as far as it is there, to its last whole line.
func headerOf(data []byte) []byte {
	if end := bytes.Index(data, []byte("\r\n\r\n")); end >= 0 {
		return data[:end+2]
	}
	return data[:bytes.LastIndexByte(data, '\n')+1]
}
