package queue

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"mime"
	"slices"
	"time"

	"trivet/storage"
	"trivet/storage/message"
)

// mimeMessage is a multipart message that we send ourselves.
type mimeMessage struct {
	toPostmaster bool // a report that goes there in place of the sender

	from, to, subject, hostname string
	kind                        string // Content-Type without the boundary
	auto                        string // Auto-Submitted; empty: auto-generated
	now                         time.Time
	utf8                        bool // headers may have octets above 127 (RFC 6532)
	noTLS                       bool // it goes out whatever policies on TLS say

	headers bytes.Buffer
	parts   [][]byte
}

// header adds a field. The value is text of our own, or was made printable.
func (m *mimeMessage) header(name, value string) { fmt.Fprintf(&m.headers, "%s: %s\r\n", name, value) }

// part adds one with its own header lines and a body that ends in CRLF.
func (m *mimeMessage) part(header string, body []byte) {
	p := append([]byte(header), "\r\n"...)
	m.parts = append(m.parts, append(p, body...))
}

// text adds plain text; its lines end in LF.
func (m *mimeMessage) text(s string) {
	m.part("Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n", bytes.ReplaceAll([]byte(s), []byte("\n"), []byte("\r\n")))
}

// attach adds a file.
func (m *mimeMessage) attach(kind, name string, data []byte) {
	var body bytes.Buffer
	message.WriteBase64(&body, data)
	m.part(fmt.Sprintf("Content-Type: %s; name=%q\r\nContent-Transfer-Encoding: base64\r\nContent-Disposition: attachment; filename=%q\r\n", kind, name, name), body.Bytes())
}

// bytes puts it together. Its boundary is random, so that no part can hold it.
func (m *mimeMessage) bytes() []byte {
	var random [16]byte
	rand.Read(random[:])
	boundary := fmt.Sprintf("=_%x", random)
	auto := m.auto
	if auto == "" {
		auto = "auto-generated"
	}
	var b bytes.Buffer
	subject := m.subject
	if !m.utf8 {
		subject = mime.QEncoding.Encode("utf-8", subject)
	}
	fmt.Fprintf(&b, "From: Mail Delivery System <%s>\r\nTo: <%s>\r\nSubject: %s\r\nDate: %s\r\nMessage-ID: <%x@%s>\r\nAuto-Submitted: %s\r\nMIME-Version: 1.0\r\n",
		m.from, m.to, subject, m.now.Format(time.RFC1123Z), random[:10], m.hostname, auto)
	b.Write(m.headers.Bytes())
	fmt.Fprintf(&b, "Content-Type: %s;\r\n\tboundary=\"%s\"\r\n\r\n", m.kind, boundary)
	for _, p := range m.parts {
		fmt.Fprintf(&b, "--%s\r\n", boundary)
		b.Write(p)
		b.WriteString("\r\n")
	}
	fmt.Fprintf(&b, "--%s--\r\n", boundary)
	return b.Bytes()
}

// deliver gives one of our own messages to its recipient: a mailbox here, or the
// queue. id makes it one transaction however often it is tried; about says
// what it reports.
func (q *reporter) deliver(ctx context.Context, m *mimeMessage, to, about string, id [32]byte,
	reports []storage.QueueReport) error {
	raw, err := message.ShortenLines(m.bytes())
	if err != nil {
		return err
	}
	if q.cfg.Sign != nil {
		fields, err := q.cfg.Sign(ctx, q.cfg.Hostname, raw)
		if err != nil {
			return err
		}
		raw = append([]byte(fields), raw...)
	}
	accounts, elsewhere, err := q.readers(ctx, to)
	if err != nil {
		return err
	}
	content, err := q.cfg.Store.Prepare(ctx, bytes.NewReader(raw))
	if err != nil {
		return err
	}
	defer content.Close()
	d := storage.Delivery{Transaction: id, Content: content, Received: m.now, Reports: reports,
		Trail:    &storage.Trail{ID: fmt.Sprintf("%x", id[:10]), Node: q.cfg.Node, Via: storage.ViaReport, Verdict: about},
		Overflow: &storage.Overflow{Always: true, Silent: m.toPostmaster}}
	if m.toPostmaster {
		d.Trail.Via = storage.ViaPostmasterReport
	}
	for _, a := range accounts {
		d.Recipients = append(d.Recipients, a.ID)
	}
	if len(elsewhere) > 0 {
		d.Outbound = &storage.Outbound{UTF8: m.utf8, TLSNo: m.noTLS, EightBit: !isASCII(string(raw))}
	}
	for _, address := range elsewhere {
		d.Outbound.Recipients = append(d.Outbound.Recipients, storage.OutboundRecipient{Address: address, Notify: storage.NotifyNever}) // RFC 3461 section 6.1
	}
	_, err = q.cfg.Store.Deliver(ctx, d)
	return err
}

// readers are who reads what we say to an address: its mailboxes, where its mail is forwarded to, and of a group its owner.
func (q *reporter) readers(ctx context.Context,
	address string) (accounts []storage.Account, elsewhere []string, err error) {
	to, err := q.cfg.Store.Resolve(ctx, address)
	switch {
	case err != nil:
		return nil, nil, err
	case !to.Local:
		return nil, []string{address}, nil
	}
	accounts, elsewhere = slices.Clone(to.Accounts), slices.Clone(to.Remote) // others read what the store remembers
	for _, g := range to.Groups {
		owner, err := q.cfg.Store.Resolve(ctx, g.Owner)
		if err != nil {
			return nil, nil, err
		}
		if !owner.Local {
			elsewhere = append(elsewhere, g.Owner)
		}
		accounts, elsewhere = append(accounts, owner.Accounts...), append(elsewhere, owner.Remote...)
		for _, owners := range owner.Groups {
			accounts, elsewhere = append(accounts, owners.Accounts...), append(elsewhere, owners.Remote...)
		}
	}
	if len(accounts) == 0 && len(elsewhere) == 0 {
		err = errNobody
	}
	slices.SortFunc(accounts, func(a, b storage.Account) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(accounts, func(a, b storage.Account) bool { return a.ID == b.ID }), elsewhere, err
}
