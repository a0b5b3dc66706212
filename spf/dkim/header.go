package dkim

import (
	"bytes"
	"strings"
)

// Field is a header field as received, with its folding and final CRLF.
type Field string

// Name returns the field's name without white space before the colon, or "" if the line has no
// colon.
func (f Field) Name() string {
	name, _, ok := strings.Cut(string(f), ":")
	if !ok {
		return ""
	}
	return strings.TrimRight(name, " \t")
}

// Value returns the text after the colon, still folded.
func (f Field) Value() string {
	_, value, _ := strings.Cut(string(f), ":")
	return value
}

// Header is a message's header fields in order.
type Header []Field

// ParseHeader splits a header section, with or without its final empty line, and converts line ends
// to CRLF. It never fails: a malformed line becomes a Field without a name.
func ParseHeader(section []byte) Header {
	h := make(Header, 0, usualFields)
	start := 0 // of the field in section
	for at := 0; at < len(section); {
		end := len(section)
		if n := bytes.IndexByte(section[at:], '\n'); n >= 0 {
			end = at + n + 1
		}
		line := section[at:end]
		if isEmptyLine(line) {
			section = section[:at]
			break
		}
		if line[0] != ' ' && line[0] != '\t' && at > start { // not a continuation line
			h = append(h, Field(crlf(section[start:at])))
			start = at
		}
		at = end
	}
	if start < len(section) {
		h = append(h, Field(crlf(section[start:])))
	}
	return h
}

const usualFields = 16

func isEmptyLine(line []byte) bool {
	return string(line) == "\r\n" || string(line) == "\n"
}

// crlf returns lines with CRLF at the end of each.
func crlf(lines []byte) string {
	n := bytes.Count(lines, []byte("\n"))
	if n > 0 && n == bytes.Count(lines, []byte("\r\n")) && lines[len(lines)-1] == '\n' {
		return string(lines)
	}
	text := strings.ReplaceAll(string(lines), "\r\n", "\n")
	return strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\r\n") + "\r\n"
}

// All returns the fields of that name, from the top.
func (h Header) All(name string) []Field {
	var found []Field
	for _, f := range h {
		if strings.EqualFold(f.Name(), name) {
			found = append(found, f)
		}
	}
	return found
}

// picker selects the fields for a signature. It takes repeated fields from the bottom up (RFC 6376
// section 5.4.2).
type picker map[string][]Field // unused fields by lower-case name

// newPicker indexes the fields that keys names. It takes linear time, since an attacker controls
// the length of both lists.
func newPicker(h Header, keys []string) picker {
	p := picker{}
	for _, name := range keys {
		p[strings.ToLower(name)] = nil
	}
	for _, f := range h {
		name := strings.ToLower(f.Name())
		if fields, wanted := p[name]; wanted {
			p[name] = append(fields, f)
		}
	}
	return p
}

// pick returns the next field of that name, if there is one more.
func (p picker) pick(name string) (Field, bool) {
	name = strings.ToLower(name)
	fields := p[name]
	if len(fields) == 0 {
		return "", false
	}
	p[name] = fields[:len(fields)-1]
	return fields[len(fields)-1], true
}
