package sieve

import (
	"fmt"
	"mime"
	"slices"
	"strings"

	"trivet/storage/message"
)

// protectedFields record a message's path and origin. Readers trust them, so scripts cannot add them,
// and their deletion is ignored (RFC 5293 section 6).
var protectedFields = []string{
	"received", "auto-submitted", "delivered-to", "return-path", "authentication-results",
	"x-spam-status",
}

func isProtected(name string) bool { return slices.Contains(protectedFields, lowerASCII(name)) }

func addableField(name string) (string, error) {
	if isProtected(name) {
		return "", fmt.Errorf("a script cannot change the header field %s", name)
	}
	return fieldName(name)
}

func addheaderCommand(c *call) command {
	last, name := c.has(":last"), parsed(c, c.text("the name of a header field"), addableField)
	value := c.text("a value")
	return func(r *run) {
		line := formatField(name(r), r.expand(value))
		if r.addedBytes += len(line); r.addedBytes > maxAddedBytes || !message.ShortLines(line) {
			r.fail("added header fields can have at most %d KiB, in words of at most %d bytes",
				maxAddedBytes>>10, message.MaxLine-1)
		}
		added := appendFields(nil, line, false)
		if last {
			r.setFields(slices.Concat(r.fields, added))
		} else {
			r.setFields(slices.Concat(added, r.fields))
		}
	}
}

// formatField returns an encoded and folded header field.
func formatField(name, value string) []byte {
	const width = 78
	line, start := []byte(name+":"), 0
	for word := range strings.FieldsSeq(mime.QEncoding.Encode("utf-8", oneLine(value))) {
		if len(line)-start+len(word) >= width && len(line) > len(name)+1 {
			line = append(line, "\r\n"...)
			start = len(line)
		}
		line = append(line, " "+word...)
	}
	return append(line, "\r\n"...)
}

func oneLine(s string) string { return strings.Join(strings.Fields(validUTF8(s)), " ") }

func deleteheaderCommand(c *call) command {
	index, name := c.index(), parsed(c, c.text("the name of a header field"), fieldName)
	var patterns []text
	if len(c.positional) > 0 {
		patterns = c.list("the values to delete")
	}
	m := c.matcherFor(patterns)
	m.captures = false
	return func(r *run) {
		var named []int
		name, fields := name(r), slices.Clone(r.fields)
		if isProtected(name) {
			return
		}
		for i, f := range fields {
			r.spend(0)
			if f.Is(name) && !f.added {
				named = append(named, i)
			}
		}
		for _, i := range pick(named, index) {
			if patterns == nil || m.match(r, valuesOf(r.read(fields[i:i+1], name, decodedText)...)) {
				fields[i].Raw = nil
			}
		}
		fields = slices.DeleteFunc(fields, func(f field) bool { return f.Raw == nil })
		if len(fields) < len(r.fields) {
			r.setFields(fields)
		}
	}
}

func (r *run) setFields(fields []field) {
	r.spend(len(fields))
	r.size += sizeOf(fields) - sizeOf(r.fields)
	r.fields, r.edited, r.cached = fields, true, nil
}

func sizeOf(fields []field) (n int64) {
	for _, f := range fields {
		n += int64(len(f.Raw))
	}
	return n
}

// noteHeader makes the edits so far apply to the stored message.
func (r *run) noteHeader() {
	if !r.edited {
		return
	}
	header := []byte{}
	for _, f := range r.fields {
		if !f.added {
			header = append(header, f.Raw...)
		}
	}
	r.spend(len(header) / 32)
	r.outcome.Header, r.edited = header, false
}
