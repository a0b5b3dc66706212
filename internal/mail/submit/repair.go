package submit

import (
	"bytes"
	"context"
	"io"
	"mime"
	"net/mail"
	"slices"
	"time"

	"trivet/internal/mail/envelope"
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

// repair checks that the user may send as every author, and completes the header (RFC 6409 sections
// 6 and 8). Fields that need no repair stay byte for byte as they are.
func (t *Transaction) repair(ctx context.Context, m *Message) error {
	h, err := parseHeader(m.header)
	if err != nil {
		return err
	}
	for _, address := range h.from {
		if err := t.checkOwner(ctx, address); err != nil {
			return err
		}
	}
	from := t.source.User.Address
	if h.has["Sender"] && (h.sender == "" || t.checkOwner(ctx, h.sender) != nil) {
		h.replaceSender(from)
	}
	if !t.sender.Path.IsNull() {
		from = t.sender.Path.String()
	}
	h.complete(from, t.id, m.received)
	if !h.has["Message-ID"] {
		m.id = deriveID(m.id, t.id) // without an id, an identical message is not a retry
	}
	m.header, m.separator = h.bytes(), crlf
	if domain, err := storage.CanonicalDomain(envelope.Domain(h.from[0])); err == nil {
		m.authorDomain = domain
	}
	return nil
}

// parsedHeader is the header of a user's message while it is repaired.
type parsedHeader struct {
	fields []message.Field
	has    map[string]bool // the singleFields that the submitted header contains
	from   []string        // the addresses in From
	sender string          // the address in Sender; empty if that is missing or invalid
}

// parseHeader parses a header, drops removedFields, and refuses what cannot be repaired.
func parseHeader(header []byte) (*parsedHeader, error) {
	h := &parsedHeader{has: map[string]bool{}}
	for f := range message.Fields(header) {
		if !isFieldName(f.Name) {
			return nil, errHeaderSyntax
		}
		if matchName(f, removedFields) != "" {
			continue
		}
		name := matchName(f, singleFields)
		if h.has[name] {
			return nil, refuse(550, 6, 0, "The message has more than one "+name+" field (RFC 5322 section 3.6)")
		}
		h.has[name] = name != ""
		switch name {
		case "From":
			var ok bool
			if h.from, ok = parseAddressList(f.Value()); !ok {
				return nil, errFromSyntax
			}
		case "Sender":
			if list, ok := parseAddressList(f.Value()); ok && len(list) == 1 {
				h.sender = list[0]
			}
		}
		h.fields = append(h.fields, f)
	}
	return h, nil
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
		h.add("Message-ID", "<"+id+"@"+envelope.Domain(from)+">")
	}
}

func (h *parsedHeader) replaceSender(address string) {
	for i, f := range h.fields {
		if f.Is("Sender") {
			h.fields[i] = message.Field{Name: f.Name, Raw: []byte("Sender: <" + address + ">" + crlf)}
		}
	}
}

func (h *parsedHeader) add(name, value string) {
	raw := []byte(name + ": " + value + crlf)
	h.fields = append(h.fields, message.Field{Name: []byte(name), Raw: raw})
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
