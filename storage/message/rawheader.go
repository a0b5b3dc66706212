package message

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Old programs write header fields in the charset of the body, without encoded words. IMAP serves
// those bytes unchanged. For display and search, the functions in this file convert them to UTF-8.

// ReadEnvelope parses a stored envelope like [ParseEnvelope], and converts raw 8-bit text from the
// body's charset to UTF-8. It parses structure only if there is such text, and skips the conversion
// if that fails.
func ReadEnvelope(envelope, structure []byte) (*Envelope, error) {
	e, err := ParseEnvelope(envelope)
	if err != nil || utf8.Valid(envelope) {
		return e, err
	}
	if root, err := ParseStructure(structure); err == nil {
		e.convert(root.BodyCharset())
	}
	return e, nil
}

// ReadEnvelope returns a copy of m's envelope with raw 8-bit text converted to UTF-8, as the
// function [ReadEnvelope] does for stored messages.
func (m *Message) ReadEnvelope() *Envelope {
	e := *m.Envelope
	for _, list := range [...]*[]Address{&e.From, &e.Sender, &e.ReplyTo, &e.To, &e.Cc, &e.Bcc} {
		*list = slices.Clone(*list)
	}
	e.convert(m.Root.BodyCharset())
	return &e
}

// ReadStructure parses a stored structure like [ParseStructure], and converts raw 8-bit text in
// file names and enclosed envelopes to UTF-8.
func ReadStructure(structure []byte) (*Part, error) {
	root, err := ParseStructure(structure)
	if err == nil {
		root.convert(root.BodyCharset())
	}
	return root, err
}

// BodyCharset returns the first charset other than ASCII or UTF that a text part of p declares, or
// "". It skips enclosed messages, which another program wrote.
func (p *Part) BodyCharset() string {
	if p.Multipart() {
		for _, child := range p.Children {
			if charset := child.BodyCharset(); charset != "" {
				return charset
			}
		}
	}
	charset := p.Charset()
	if p.Type != "text" || charset == "us-ascii" || strings.HasPrefix(charset, "utf-") {
		return ""
	}
	return charset
}

// DecodeRaw converts header text from a charset, unless it is UTF-8 already.
func DecodeRaw(charset, text string) string {
	if utf8.ValidString(text) {
		return text
	}
	return DecodeCharset(charset, []byte(text))
}

func (p *Part) convert(charset string) {
	for _, params := range [...]Params{p.Params, p.DispositionParams} {
		for i, param := range params {
			if isFileName(param.Name) {
				params[i].Value = DecodeRaw(charset, param.Value)
			}
		}
	}
	for _, child := range p.Children {
		if p.Envelope != nil {
			charset = child.BodyCharset()
			p.Envelope.convert(charset)
		}
		child.convert(charset)
	}
}

func (e *Envelope) convert(charset string) {
	e.Subject = DecodeRaw(charset, e.Subject)
	for _, list := range [...][]Address{e.From, e.Sender, e.ReplyTo, e.To, e.Cc, e.Bcc} {
		for i := range list {
			list[i].Name = DecodeRaw(charset, list[i].Name)
		}
	}
}
