package submit

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"mime"
	"net/mail"
	"slices"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/message"
)

var (
	errHeaderSyntax = refuse(550, 6, 0, "The message header has a line that is not a header field (RFC 5322 section 2.2)")
	errFromSyntax   = refuse(550, 6, 0,
		"The From field is not a list of addresses of the form user@domain (RFC 5322 section 3.6.2)")
)

// singleFields may occur at most once (RFC 5322 section 3.6). Given two, the signer and the reader
// might use different ones.
var singleFields = []string{"From", "Sender", "Reply-To", "To", "Cc", "Message-ID", "In-Reply-To",
	"References", "Subject", "Date", "MIME-Version", "Content-Type", "Content-Transfer-Encoding"}

// removedFields are removed from a user's message: they reveal blind copies or the user's location,
// or only a server may write them.
var removedFields = []string{"Bcc", "Resent-Bcc", "Return-Path", "X-Originating-IP"}

// repair checks that the user may send as every author or passes the message on, and completes the
// header (RFC 6409 sections 6 and 8). Fields that need no repair stay byte for byte as they are.
func (t *Transaction) repair(ctx context.Context, m *Message) error {
	h, err := parseHeader(qualifyAuthor(m.header, t.source.User.Address))
	if err != nil {
		return err
	}

	m.separator = crlf
	m.submitter = t.source.User.ID
	resender, err := t.checkAuthors(ctx, m, h)
	if err != nil {
		return err
	}

	from := t.source.User.Address
	if !t.sender.Path.IsNull() {
		from = t.sender.Path.String()
	}

	h.complete(from, t.id, m.received)
	if !h.has["Message-ID"] {
		t.NeverRepeats(m)
	}
	if resender != nil {
		t.resend(ctx, m, h, resender)
		return nil
	}

	if sender := h.mailbox("Sender"); sender == nil || t.checkOwner(ctx, sender.Address) != nil {
		h.replaceSender(t.source.User.Address)
	}
	if err := t.keepMask(ctx, h); err != nil {
		return err
	}

	h.encodeDomains()
	m.header = h.bytes()
	m.setAuthor(h.from[0])
	return nil
}

// checkAuthors refuses an author that the user may not send as, unless the user passes the message
// on. Only then it returns a resender.
func (t *Transaction) checkAuthors(
	ctx context.Context, m *Message, h *parsedHeader,
) (resender *mail.Address, _ error) {
	for _, address := range h.from {
		owned, err := t.service.sendAs(t.source.User).Allows(ctx, t.source.User.ID, address)
		if err != nil {
			return nil, err
		}

		if !owned {
			if resender, err = t.resender(ctx, m, h); resender == nil && err == nil {
				err = errNotOwner(t.source.User, address)
			}
			return resender, err
		}
	}
	return nil, nil
}

// setAuthor makes the domain of one of the user's addresses sign the message.
func (m *Message) setAuthor(address string) {
	if domain, err := storage.CanonicalDomain(textutil.DomainOf(address)); err == nil {
		m.authorDomain = domain
	}
}

// parsedHeader is the header of a user's message while it is repaired.
type parsedHeader struct {
	fields []message.Field
	has    map[string]bool // the singleFields that the submitted header contains
	from   []string        // the addresses in From
}

// filePrefix matches what precedes the header in a file: a byte order mark, or the separator line of
// an mbox, as in a patch from Git.
var filePrefix = lazyregexp.New(`^\x{feff}?(From [^\s:].*\n)?`)

// parseHeader parses and repairs a header, drops removedFields, and refuses what cannot be repaired.
func parseHeader(header []byte) (*parsedHeader, error) {
	h := &parsedHeader{has: map[string]bool{}}
	first := map[string]int{} // the positions of the singleFields
	for f := range message.Fields(header[len(filePrefix.Find(header)):]) {
		if !isFieldName(f.Name) {
			return nil, errHeaderSyntax
		}
		if matchName(f, removedFields) != "" || f.Is("From") && f.Value() == "" {
			continue
		}

		if matchName(f, mailboxFields) != "" {
			f = repairMailbox(f)
		}

		switch name := matchName(f, singleFields); {
		case !h.has[name]:
			h.has[name] = name != ""
			first[name] = len(h.fields)
			h.fields = append(h.fields, f)
		case !merge(&h.fields[first[name]], f):
			return nil, refuse(550, 6, 0, "The message has more than one "+name+" field (RFC 5322 section 3.6)")
		}
	}

	if h.has["From"] {
		var ok bool
		if h.from, ok = parseAddressList(h.fields[first["From"]].Value()); !ok {
			return nil, errFromSyntax
		}
	}
	return h, nil
}

// merge combines a repeated field with its first occurrence, and reports whether that is possible.
// Recipients add up (RFC 5322 section 4.5.3); other fields must be equal.
func merge(first *message.Field, again message.Field) bool {
	first.Body, again.Body = bytes.TrimSpace(first.Body), bytes.TrimSpace(again.Body)
	switch {
	case bytes.Equal(first.Body, again.Body):
	case !again.Is("To") && !again.Is("Cc"):
		return false
	case len(again.Body) == 0:
	case len(first.Body) == 0:
		*first = again
	default:
		list := bytes.TrimSuffix(first.Raw, []byte(crlf))
		first.Raw = fmt.Appendf(list, ",\r\n %s\r\n", again.Body)
	}
	return true
}

// mailbox returns the mailbox in the first field of a name, or nil unless it has exactly one.
func (h *parsedHeader) mailbox(name string) *mail.Address {
	for _, f := range h.fields {
		if f.Is(name) {
			mailbox, _ := anyCharset.Parse(f.Value())
			return mailbox
		}
	}
	return nil
}

// isFieldName reports whether name is a field-name of RFC 5322 section 2.2.
func isFieldName(name []byte) bool {
	return len(name) > 0 && !bytes.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c > '~' })
}

// matchName returns the element of names that is the name of f, or "".
func matchName(f message.Field, names []string) string {
	if i := slices.IndexFunc(names, f.Is); i >= 0 {
		return names[i]
	}
	return ""
}

// anyCharset accepts encoded words in character sets that net/mail does not know.
var anyCharset = mail.AddressParser{WordDecoder: &mime.WordDecoder{
	CharsetReader: func(_ string, r io.Reader) (io.Reader, error) { return r, nil }}}

// parseAddressList parses a non-empty list of addresses, each with a domain. It is strict, so that
// no mail client can find other addresses in the same text.
func parseAddressList(value string) (addresses []string, ok bool) {
	list, err := anyCharset.ParseList(value)
	if err != nil || len(list) == 0 {
		return nil, false
	}

	for _, a := range list {
		addresses = append(addresses, a.Address)
	}
	return addresses, true
}

// complete adds the fields that every message must have (RFC 6409 section 8).
func (h *parsedHeader) complete(from, id string, now time.Time) {
	if !h.has["From"] {
		h.from = []string{from}
		h.add("From", "<"+from+">")
	}
	if !h.has["Date"] {
		h.add("Date", now.Format(time.RFC1123Z))
	}
	if !h.has["Message-ID"] {
		h.add("Message-ID", "<"+id+"@"+textutil.DomainOf(from)+">")
	}
}

// atDomain matches an at sign and the domain after it.
var atDomain = lazyregexp.New(`@[^\s<>()",;@]+`)

// encodeDomains writes the domains of addresses as A-labels, so that they need no SMTPUTF8 (RFC 6531
// section 3.2). It leaves alone a header that the user's program has signed.
func (h *parsedHeader) encodeDomains() {
	if slices.ContainsFunc(h.fields, func(f message.Field) bool { return f.Is("DKIM-Signature") }) {
		return
	}

	for i, f := range h.fields {
		if !message.HasEightBit(f.Raw) || !f.Is("To") && !f.Is("Cc") && matchName(f, mailboxFields) == "" {
			continue
		}

		encoded := map[string]string{}
		for _, a := range message.ParseAddressList(f.Value()) {
			domain, err := storage.CanonicalDomain(a.Host)
			if err == nil && textutil.IsASCII(a.Mailbox) && !textutil.IsASCII(a.Host) {
				encoded["@"+a.Host] = "@" + domain
			}
		}
		h.fields[i].Raw = []byte(atDomain.ReplaceAllStringFunc(string(f.Raw), func(s string) string { return cmp.Or(encoded[s], s) }))
	}
}

// replaceSender puts an address into the Sender field. It adds none if the header has none.
func (h *parsedHeader) replaceSender(address string) {
	for i, f := range h.fields {
		if f.Is("Sender") {
			h.fields[i] = newField("Sender", "<"+address+">")
		}
	}
}

func (h *parsedHeader) add(name, value string) {
	h.fields = append(h.fields, newField(name, value))
}

// bytes returns the header without the empty line that ends it.
func (h *parsedHeader) bytes() (b []byte) {
	for _, f := range h.fields {
		b = append(b, f.Raw...)
		if !bytes.HasSuffix(b, []byte("\n")) {
			b = append(b, crlf...)
		}
	}
	return b
}
