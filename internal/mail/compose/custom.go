package compose

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/mail"
	"slices"
	"strings"

	"github.com/emersion/go-message/textproto"
)

// Header collects fields for a caller that chooses each of them, as a JMAP client does. Unlike
// [Message], it writes empty fields and the incomplete addresses of a draft.
type Header struct{ header header }

// Err returns the error of the first field that could not be added.
func (h *Header) Err() error { return h.header.err }

// Append adds the fields of other.
func (h *Header) Append(other Header) { h.header.append(other.header) }

// Words adds a field that may be folded between the words.
func (h *Header) Words(name string, words ...string) {
	if len(words) == 0 {
		words = []string{""}
	}
	h.header.add(name, words...)
}

// Text adds a field of unstructured text.
func (h *Header) Text(name, value string) {
	if singleLine(value) == "" {
		h.Words(name)
	}
	h.header.text(name, value)
}

// Parameters adds a field such as Content-Disposition.
func (h *Header) Parameters(name, value string, params map[string]string) {
	h.header.parameters(name, value, params)
}

// Raw adds a field with exactly the given bytes after its colon. Each line break must be a fold.
func (h *Header) Raw(name, value string) {
	h.Words(name)
	if h.Err() != nil {
		return
	}
	field := name + ":" + value
	for i, line := range strings.Split(strings.ReplaceAll(field, "\t", " "), "\r\n") {
		isFold := strings.HasPrefix(line, " ") && strings.Trim(line, " ") != ""
		if i > 0 && !isFold || hasControl(line) || len(line) > maxLine {
			h.header.fail("%s: %.200q is too long, or has a control character or line break", name, value)
			return
		}
	}
	h.header.fields[len(h.header.fields)-1] = []byte(field + "\r\n")
}

// Group is a list of addresses. With a name it is written as a group (RFC 5322 section 3.4).
type Group struct {
	Name    string
	Members []mail.Address
}

// Groups adds a field that holds addresses.
func (h *Header) Groups(name string, groups ...Group) {
	var items [][]string
	for _, g := range groups {
		var members [][]string
		for _, a := range g.Members {
			members = append(members, append(displayName(singleLine(a.Name)), h.angleAddress(a.Address)))
		}
		if words := displayName(singleLine(g.Name)); words != nil {
			members = [][]string{slices.Concat(words, []string{":"}, withCommas(members), []string{";"})}
		}
		items = append(items, members...)
	}
	h.Words(name, withCommas(items)...)
}

func (h *Header) angleAddress(address string) string {
	if isAddress(address) {
		return (&mail.Address{Address: address}).String()
	}
	if strings.ContainsAny(address, `"(),:;<>[\]`) {
		h.header.fail("%.200q is not a mail address or the beginning of one", address)
	}
	return "<" + address + ">"
}

// withCommas returns the words of all items, with a comma after each item but the last.
func withCommas(items [][]string) (words []string) {
	for i, item := range items {
		words = append(words, item...)
		if i < len(items)-1 {
			words[len(words)-1] += ","
		}
	}
	return words
}

// With returns p with the fields of h at the top, in place of its own fields with those names.
func (p Part) With(h Header) Part {
	own := p.header
	own.fields = slices.DeleteFunc(slices.Clone(own.fields), func(field []byte) bool {
		name := field[:bytes.IndexByte(field, ':')+1]
		return slices.ContainsFunc(h.header.fields, func(other []byte) bool {
			return bytes.EqualFold(other[:min(len(name), len(other))], name)
		})
	})
	p.header = header{}
	p.header.append(h.header)
	p.header.append(own)
	return p
}

// File returns a part without a disposition. A message/* type is treated as in [AttachedMessage].
func File(mediaType string, params map[string]string, open Opener) Part {
	if !strings.HasPrefix(mediaType, "message/") {
		return base64Part(mediaType, params, open)
	}
	eightBit, err := scanLines(open)
	if errors.Is(err, errNeedsEncoding) {
		return base64Part(octetStream, params, open)
	}
	p := Part{seed: randomSeed(), write: streamed(open, copyAll), header: header{err: err}}
	p.header.parameters("Content-Type", mediaType, params)
	p.setEightBit(eightBit)
	return p
}

// Write writes the header and the body of p. After an error, the output must be discarded.
func (p Part) Write(w io.Writer) error {
	if p.header.err != nil {
		return p.header.err
	}
	buffered := bufio.NewWriter(w)
	if err := textproto.WriteHeader(buffered, p.header.build()); err != nil {
		return err
	}
	if err := p.write(buffered); err != nil {
		return err
	}
	return buffered.Flush()
}
