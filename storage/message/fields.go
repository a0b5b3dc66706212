package message

import (
	"bytes"
	"iter"
	"slices"
	"strings"
)

// Field is a raw header field.
type Field struct {
	// Name is the text before the colon, without trailing white space. It is nil for a malformed
	// line.
	Name []byte
	// Body holds the bytes after the colon, folded as sent, with the line end.
	Body []byte
	// Raw is the whole field with its continuations and line ends.
	Raw []byte
}

// Is reports whether the field has this name, without regard to ASCII case.
func (f Field) Is(name string) bool { return len(f.Name) == len(name) && equalFold(f.Name, name) }

// Value returns the unfolded, trimmed body. Each fold with its adjacent white space becomes one
// space, and NUL is dropped.
func (f Field) Value() string { return string(appendUnfolded(nil, f.Body)) }

// AppendText appends the value, decoded as by [DecodeHeader].
func (f Field) AppendText(dst []byte) []byte {
	start := len(dst)
	dst = appendUnfolded(dst, f.Body)
	if value := dst[start:]; !isPlain(value) || bytes.Contains(value, []byte("=?")) {
		return append(dst[:start], DecodeHeader(string(value))...)
	}
	return dst
}

// isPlain reports whether b is ASCII without control characters.
func isPlain(b []byte) bool {
	for _, c := range b {
		if c < ' ' || c >= 0x7f {
			return false
		}
	}
	return true
}

// equalFold reports whether b and s are equal ignoring ASCII case. They must have the same length.
func equalFold(b []byte, s string) bool {
	for i, c := range b {
		if c != s[i] && lower(c) != lower(s[i]) {
			return false
		}
	}
	return true
}

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c | 0x20
	}
	return c
}

// Fields iterates over the fields of a header, up to its empty line. It yields malformed lines with
// an empty name, so the Raw values add up to the whole header.
func Fields(header []byte) iter.Seq[Field] {
	return func(yield func(Field) bool) {
		for len(header) > 0 && !startsEmpty(header) {
			n := fieldEnd(header)
			if !yield(splitField(header[:n:n])) {
				return
			}
			header = header[n:]
		}
	}
}

// startsEmpty reports whether header starts with the empty line that ends it.
func startsEmpty(header []byte) bool {
	return header[0] == '\n' || len(header) >= 2 && header[0] == '\r' && header[1] == '\n'
}

// fieldEnd returns the length of the first field with its continuation lines (RFC 5322, 2.2.3).
func fieldEnd(header []byte) int {
	n := lineEnd(header)
	for n < len(header) && (header[n] == ' ' || header[n] == '\t') {
		n += lineEnd(header[n:])
	}
	return n
}

// splitField separates name and body. White space is tolerated before the colon (RFC 5322, 4.5),
// but inside the name it makes the line malformed.
func splitField(raw []byte) Field {
	colon := bytes.IndexByte(raw[:lineEnd(raw)], ':')
	if colon <= 0 {
		return Field{Raw: raw}
	}
	name := raw[:colon]
	for len(name) > 0 && (name[len(name)-1] == ' ' || name[len(name)-1] == '\t') {
		name = name[:len(name)-1]
	}
	if len(name) == 0 {
		return Field{Raw: raw}
	}
	for _, c := range name {
		if c == 0 || isSpace(c) {
			return Field{Raw: raw}
		}
	}
	return Field{Name: name, Body: raw[colon+1:], Raw: raw}
}

// appendUnfolded appends the text of a field body on one line, without white space at its ends and without NUL.
func appendUnfolded(dst, body []byte) []byte {
	start := len(dst)
	for len(body) > 0 {
		n := lineEnd(body)
		line := trimSpace(body[:n])
		body = body[n:]
		if len(line) == 0 {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ' ')
		}
		dst = appendClean(dst, line)
	}
	return dst
}

// trimSpace returns line without leading and trailing white space.
func trimSpace(line []byte) []byte {
	for len(line) > 0 && isSpace(line[0]) {
		line = line[1:]
	}
	for len(line) > 0 && isSpace(line[len(line)-1]) {
		line = line[:len(line)-1]
	}
	return line
}

// appendClean appends line without NUL and with a space for each bare CR, which no IMAP quoted string can hold.
func appendClean(dst, line []byte) []byte {
	if bytes.IndexByte(line, 0) < 0 && bytes.IndexByte(line, '\r') < 0 {
		return append(dst, line...)
	}
	for _, c := range line {
		switch c {
		case 0:
		case '\r':
			dst = append(dst, ' ')
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

// FindHeader returns the unfolded value of the first field with this name.
func FindHeader(header []byte, name string) (string, bool) {
	for len(header) > 0 && !startsEmpty(header) {
		raw := header[:fieldEnd(header)]
		header = header[len(raw):]
		if len(raw) < len(name) || !equalFold(raw[:len(name)], name) { // spares splitting most fields
			continue
		}
		if f := splitField(raw); f.Is(name) {
			return f.Value(), true
		}
	}
	return "", false
}

// AllHeaders returns the unfolded values of all fields with this name, in order.
func AllHeaders(header []byte, name string) []string {
	var values []string
	for f := range Fields(header) {
		if f.Is(name) {
			values = append(values, f.Value())
		}
	}
	return values
}

// HeaderFields returns the raw fields with the given names, or all other lines if not is set,
// followed by the header's empty line if it has one. This is the result of BODY[HEADER.FIELDS] and
// BODY[HEADER.FIELDS.NOT] (RFC 9051, 6.4.5.1). Names are compared ignoring ASCII case.
func HeaderFields(header []byte, names []string, not bool) []byte {
	wanted := nameMatcher(names)
	out := make([]byte, 0, min(len(header), 1024))
	n := 0
	for f := range Fields(header) {
		n += len(f.Raw)
		if (f.Name != nil && wanted(f)) != not {
			out = append(out, f.Raw...)
		}
	}
	if n < len(header) {
		rest := header[n:]
		out = append(out, rest[:lineEnd(rest)]...)
	}
	return out
}

// nameMatcher returns a function that reports whether a field has one of names. It compares
// directly for a few names, and uses a set for many, to avoid quadratic time.
func nameMatcher(names []string) func(Field) bool {
	const few = 32
	if len(names) <= few {
		return func(f Field) bool { return slices.ContainsFunc(names, f.Is) }
	}
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[strings.ToLower(name)] = true
	}
	return func(f Field) bool { return set[strings.ToLower(string(f.Name))] }
}

// WithoutFields returns header without the fields that match. It copies only if there is one.
func WithoutFields(header []byte, match func(Field) bool) []byte {
	var out []byte
	done, at := 0, 0 // header[:done] has been copied or dropped
	for f := range Fields(header) {
		if match(f) {
			out = append(out, header[done:at]...)
			done = at + len(f.Raw)
		}
		at += len(f.Raw)
	}
	if done == 0 {
		return header
	}
	return append(out, header[done:]...)
}
