package sieve

import (
	"io"
	"slices"
	"strings"

	"trivet/storage/message"
)

// Message is the message that scripts examine. It is not safe for concurrent use.
type Message struct {
	Added  []byte // the fields that this server puts above Header; scripts cannot delete them
	Header []byte
	Size   int64
	// Root and Content give the body. The header in Content is not read.
	Root    *message.Part
	Content io.ReaderAt

	fields  []field
	charset *string
}

// field is a header field.
type field struct {
	message.Field
	added bool // it is from Message.Added
}

func appendFields(all []field, header []byte, added bool) []field {
	for f := range message.Fields(header) {
		all = append(all, field{f, added})
	}
	return all
}

func (m *Message) header() []field {
	if m.fields == nil {
		m.fields = appendFields(appendFields(make([]field, 0, 16), m.Added, true), m.Header, false)
	}
	return m.fields
}

// bytes returns the content between two offsets, up to a limit.
func (m *Message) bytes(from, to, limit int64) []byte {
	return must(io.ReadAll(io.NewSectionReader(m.Content, from, max(0, min(to-from, limit)))))
}

// bodyForm is a form in which the body test sees a part (RFC 5173 section 5).
type bodyForm int

const (
	rawForm     bodyForm = iota
	contentForm          // decoded
	textForm             // decoded, and without HTML markup
	bodyForms
)

type bodyKey struct {
	part *message.Part
	form bodyForm
}

// body returns the text of a part. The parts that a run reads in one form share maxBodyBytes.
func (r *run) body(p *message.Part, form bodyForm) *values {
	key := bodyKey{p, form}
	if r.bodies == nil {
		r.bodies = map[bodyKey]*values{}
	}
	if r.bodies[key] == nil {
		s := string(r.Message.decode(p, form, int64(maxBodyBytes-r.bodyBytes[form])))
		r.bodyBytes[form] += len(s)
		r.spend(50 + len(s)/8)
		if form == textForm && p.Subtype == "html" {
			s = message.TextFromHTML(strings.NewReader(s), maxBodyBytes)
		}
		r.bodies[key] = valuesOf(s)
	}
	return r.bodies[key]
}

func (m *Message) decode(p *message.Part, form bodyForm, limit int64) []byte {
	switch {
	case form == rawForm:
		return m.bytes(p.BodyOffset, p.End(), limit)
	case p.Enclosed():
		return m.bytes(p.BodyOffset, p.Children[0].BodyOffset, limit)
	case p.Multipart(): // the preamble and the epilogue
		return append(m.bytes(p.BodyOffset, p.Children[0].HeaderOffset, limit/2),
			m.bytes(p.Children[len(p.Children)-1].End(), p.End(), limit/2)...)
	}
	decoded := message.DecodeText(p, io.NewSectionReader(m.Content, p.BodyOffset, p.BodySize))
	return must(io.ReadAll(io.LimitReader(decoded, limit)))
}

func bodyTest(c *call) test {
	transform, argument := c.oneOf(":raw", ":content", ":text")
	types, form, m := c.texts(argument), contentForm, c.matcher()
	m.captures = false // RFC 5173 section 6
	if transform == ":raw" {
		return func(r *run) bool { return m.match(r, r.body(r.Message.Root, rawForm)) }
	}
	if transform != ":content" {
		types, form = []text{{source: "text"}}, textForm
	}
	return func(r *run) bool {
		var all []*values
		wanted := r.expandAll(types)
		r.Message.Root.Walk(func(p *message.Part) bool {
			r.spend(len(wanted))
			if slices.ContainsFunc(wanted, func(t string) bool { return hasType(p, t) }) {
				all = append(all, r.body(p, form))
			}
			return true
		})
		return m.match(r, all...)
	}
}

// hasType reports whether a part matches "type/subtype", "type" or "".
func hasType(p *message.Part, t string) bool {
	return t == "" || strings.EqualFold(t, p.Type) || strings.EqualFold(t, p.Type+"/"+p.Subtype)
}

// bodyCharset returns the charset that is assumed for header fields with raw 8-bit text.
func (m *Message) bodyCharset() string {
	if m.charset == nil {
		m.charset = new(m.Root.BodyCharset())
	}
	return *m.charset
}
