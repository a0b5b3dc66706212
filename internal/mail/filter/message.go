package filter

import (
	"io"
	"slices"
	"strings"
	"time"

	"trivet/storage/message"
)

// Need is how much of a message a condition looks at. Each level includes those before it.
type Need uint8

// The levels, in ascending order of cost.
const (
	NeedUID      Need = iota // Message.UID
	NeedMetadata             // the other fields of Message, except Preview and Content
	NeedEnvelope             // Preview, Content.Envelope and Content.Structure
	NeedHeader               // Content.Header
	NeedBody                 // Content.Open
)

// Message is a message as a filter sees it. It caches what it has decoded, so several matchers
// can share it, but not concurrently.
type Message struct {
	UID             uint32
	ID              int64 // of the content; equal for copies
	Flags           Flag
	Keywords        string // separated by spaces
	ModSeq          uint64
	Size            int64
	Received, Saved time.Time
	Preview         string // optional: a match in it saves reading the body
	Content         Content

	parsed *message.Envelope
	root   *message.Part
	fields map[string][]message.Field // by name in lower case
	texts  map[textKey][]string
	err    error // the first error of Content
}

// Content reads a message. A method is called only when a condition needs its result.
type Content interface {
	// Envelope returns the envelope as [message.ReadEnvelope] does.
	Envelope() (*message.Envelope, error)
	// Structure returns the parts as [message.ReadStructure] does.
	Structure() (*message.Part, error)
	// Header returns the header of the message, whose parts are root.
	Header(root *message.Part) ([]byte, error)
	// Open returns the bytes of the message.
	Open() (io.ReaderAt, error)
}

func (m *Message) fail(err error) {
	if m.err == nil {
		m.err = err
	}
}

// envelope returns an empty envelope after an error.
func (m *Message) envelope() *message.Envelope {
	if m.parsed == nil {
		var err error
		if m.parsed, err = m.Content.Envelope(); err != nil {
			m.fail(err)
			m.parsed = &message.Envelope{}
		}
	}
	return m.parsed
}

// structure returns an empty part after an error.
func (m *Message) structure() *message.Part {
	if m.root == nil {
		var err error
		if m.root, err = m.Content.Structure(); err != nil {
			m.fail(err)
			m.root = &message.Part{}
		}
	}
	return m.root
}

// header returns the header fields by name.
func (m *Message) header() map[string][]message.Field {
	if m.fields == nil {
		header, err := m.Content.Header(m.structure())
		m.fail(err)
		m.fields = map[string][]message.Field{}
		for f := range message.Fields(header) {
			name := strings.ToLower(string(f.Name))
			m.fields[name] = append(m.fields[name], f)
		}
	}
	return m.fields
}

// textKey identifies the normalized texts of one place.
type textKey struct {
	place   Place
	field   string
	compare Compare
	whole   bool
}

// has reports whether a pattern is in one of some places outside the body.
func (m *Message) has(in Place, field string, p pattern) bool {
	for ; in != 0; in &= in - 1 {
		key := textKey{in & -in, field, p.compare, p.extent == Whole}
		if slices.ContainsFunc(m.normalized(key), p.in) {
			return true
		}
	}
	return false
}

func (m *Message) normalized(key textKey) []string {
	texts, known := m.texts[key]
	if known {
		return texts
	}
	texts = m.decoded(key)
	for i := range texts {
		texts[i] = key.compare.normalize(texts[i])
	}
	if m.texts == nil {
		m.texts = map[textKey][]string{}
	}
	m.texts[key] = texts
	return texts
}

func (m *Message) decoded(key textKey) (texts []string) {
	switch key.place {
	case Subject:
		return unlessEmpty(message.DecodeHeader(m.envelope().Subject))
	case From:
		return addressTexts(m.envelope().From, key.whole)
	case To:
		return addressTexts(m.envelope().To, key.whole)
	case Cc:
		return addressTexts(m.envelope().Cc, key.whole)
	case Bcc:
		return addressTexts(m.envelope().Bcc, key.whole)
	case Files:
		m.structure().Walk(func(p *message.Part) bool {
			texts = append(texts, unlessEmpty(p.Filename())...)
			return true
		})
		return texts
	case Header:
		return m.fieldTexts(strings.ToLower(key.field), key.whole)
	}
	return unlessEmpty(m.Preview)
}

func unlessEmpty(text string) []string {
	if text == "" {
		return nil
	}
	return []string{text}
}

// addressTexts returns a list as a header shows it and, if each is set, every bare address.
func addressTexts(list []message.Address, each bool) []string {
	texts := unlessEmpty(message.DecodeHeader(strings.TrimSuffix(AddressText(list), ", ")))
	if each {
		for _, a := range list {
			texts = append(texts, message.DecodeHeader(a.Mailbox+"@"+a.Host))
		}
	}
	return texts
}

// AddressText returns a list of addresses as the index holds it: as a header shows them, so that a
// name and an address in one string match, with a comma after each.
func AddressText(list []message.Address) string {
	var b []byte
	for _, a := range list {
		b = append(append(b, a.Name...), " <"...)
		b = append(append(b, a.Mailbox...), '@')
		b = append(append(b, a.Host...), ">, "...)
	}
	return string(b)
}

// fieldTexts returns the values of the fields with a name, or all fields with their names.
func (m *Message) fieldTexts(name string, whole bool) (texts []string) {
	charset := m.structure().BodyCharset()
	if name == "" {
		for _, fields := range m.header() {
			for _, f := range fields {
				texts = append(texts, fieldLine(f, charset))
			}
		}
		return texts
	}
	for _, f := range m.header()[name] {
		value := message.DecodeHeader(message.DecodeRaw(charset, f.Value()))
		texts = append(texts, value)
		if whole && name == "list-id" { // RFC 2919: a phrase, then the id in angle brackets
			texts = append(texts,
				strings.TrimRight(value[strings.LastIndexByte(value, '<')+1:], "> "))
		}
	}
	return texts
}

func fieldLine(f message.Field, charset string) string {
	return message.DecodeHeader(string(f.Name) + ": " + message.DecodeRaw(charset, f.Value()))
}
