package message

import (
	"bytes"
	"encoding/base64"
	"errors"
	"mime/quotedprintable"
	"slices"
	"strings"
	"unicode/utf8"
)

// Reasons why a message cannot be re-encoded without breaking a signature or changing its content.
var (
	ErrRecodeHeader = errors.New("the message header has 8-bit text")
	ErrRecodeSigned = errors.New("the part is signed by its author")
	ErrRecodeCoded  = errors.New("the part already declares a transfer encoding")
)

// recoder rewrites a message with some of its parts in another transfer encoding.
type recoder struct {
	raw []byte
	out bytes.Buffer
	// part writes p with its header. whole is set if p is a message rather than a body part.
	part func(r *recoder, p *Part, whole bool) error
}

func (r *recoder) run() ([]byte, error) {
	m, err := Scan(bytes.NewReader(r.raw))
	if err != nil {
		return nil, err
	}
	r.out.Grow(len(r.raw) + len(r.raw)/2)
	if err := r.part(r, m.Root, true); err != nil {
		return nil, err
	}
	r.out.Write(r.raw[m.Root.End():])
	return r.out.Bytes(), nil
}

// ToSevenBit applies a transfer encoding to the parts of a message that have 8-bit data (RFC 2045
// section 6). Other parts, preambles and epilogues are copied unchanged.
func ToSevenBit(raw []byte) ([]byte, error) {
	return (&recoder{raw: raw, part: (*recoder).sevenBit}).run()
}

func (r *recoder) sevenBit(p *Part, whole bool) error {
	header, body := r.raw[p.HeaderOffset:p.BodyOffset], r.raw[p.BodyOffset:p.End()]
	eightBit := func(c byte) bool { return c >= utf8.RuneSelf }
	switch {
	case slices.ContainsFunc(header, eightBit):
		return ErrRecodeHeader
	case !slices.ContainsFunc(body, eightBit):
		r.out.Write(header)
		r.out.Write(body)
		return nil
	case p.signed():
		return ErrRecodeSigned
	case p.composite():
		r.header(header, "7bit", whole, nil)
		return r.children(p)
	case !p.unencoded():
		return ErrRecodeCoded
	}
	return r.encode(p, header, whole)
}

// signed reports whether any change of the body breaks a signature (RFC 1847 section 2.1).
func (p *Part) signed() bool { return p.Multipart() && p.Subtype == "signed" }

// composite reports whether p consists of parts, and so must not be encoded (RFC 2045 section 6.4).
func (p *Part) composite() bool {
	return p.Multipart() || p.Type == "message" && p.Subtype == "rfc822" && len(p.Children) == 1
}

func (p *Part) unencoded() bool {
	return slices.Contains([]string{"7bit", "8bit", "binary"}, strings.ToLower(p.Encoding))
}

// encode writes text as quoted-printable, and anything else as base64.
func (r *recoder) encode(p *Part, header []byte, whole bool) error {
	body := r.raw[p.BodyOffset:p.End()]
	if p.Type == "text" {
		r.header(header, "quoted-printable", whole, body)
		w := quotedprintable.NewWriter(&r.out)
		if _, err := w.Write(body); err != nil {
			return err
		}
		return w.Close()
	}
	r.header(header, "base64", whole, body)
	WriteBase64(&r.out, body)
	return nil
}

// children writes the body of a composite part.
func (r *recoder) children(p *Part) error {
	at := p.BodyOffset
	for _, child := range p.Children {
		r.out.Write(r.raw[at:child.HeaderOffset])
		if err := r.part(r, child, p.Type == "message"); err != nil {
			return err
		}
		at = child.End()
	}
	r.out.Write(r.raw[at:p.End()])
	return nil
}

// header writes a header with a new Content-Transfer-Encoding. It adds MIME-Version and
// Content-Type where they are needed and missing.
func (r *recoder) header(header []byte, encoding string, whole bool, text []byte) {
	versioned, typed := false, false
	for f := range Fields(header) {
		if f.Is("Content-Transfer-Encoding") {
			continue
		}
		versioned, typed = versioned || f.Is("MIME-Version"), typed || f.Is("Content-Type")
		r.out.Write(f.Raw)
	}
	if whole && !versioned {
		r.out.WriteString("MIME-Version: 1.0\r\n")
	}
	if !typed && text != nil {
		charset := "unknown-8bit" // RFC 1428 section 3
		if utf8.Valid(text) {
			charset = "utf-8"
		}
		r.out.WriteString("Content-Type: text/plain; charset=" + charset + "\r\n")
	}
	r.out.WriteString("Content-Transfer-Encoding: " + encoding + "\r\n\r\n")
}

const base64Line = 57 // bytes that make a line of 76 characters (RFC 2045 section 6.8)

// WriteBase64 writes data as base64, in CRLF-terminated lines of 76 characters.
func WriteBase64(to *bytes.Buffer, data []byte) {
	for len(data) > 0 {
		n := min(len(data), base64Line)
		to.WriteString(base64.StdEncoding.EncodeToString(data[:n]) + "\r\n")
		data = data[n:]
	}
}
