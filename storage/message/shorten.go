package message

import (
	"bytes"
	"regexp"
	"strings"
)

// MaxLine is the longest line allowed in mail, in bytes without CRLF (RFC 5322 section 2.1.1).
const MaxLine = 998

// ShortLines reports whether no line is longer than [MaxLine].
func ShortLines(text []byte) bool {
	for len(text) > MaxLine {
		end := bytes.LastIndexByte(text[:MaxLine+1], '\n')
		if end < 0 {
			end = MaxLine
			if !bytes.HasPrefix(text[end:], []byte("\r\n")) {
				return false
			}
			end++
		}
		text = text[end+1:]
	}
	return true
}

// ShortenLines folds, wraps or encodes the lines longer than [MaxLine] in a message with CRLF line
// ends. It does not change content signed with DKIM or multipart/signed, or a header line that
// cannot be folded, but still shortens the rest.
func ShortenLines(raw []byte) ([]byte, error) {
	return (&recoder{raw: raw, part: (*recoder).shorten}).run()
}

func (r *recoder) shorten(p *Part, whole bool) error {
	header, body := r.raw[p.HeaderOffset:p.BodyOffset], r.raw[p.BodyOffset:p.End()]
	_, dkim := FindHeader(header, "DKIM-Signature")
	if !dkim {
		header = foldHeader(header)
	}
	switch {
	case dkim || p.signed() || ShortLines(body):
	case p.composite():
		r.out.Write(header)
		return r.children(p)
	case p.unencoded():
		return r.encode(p, header, whole)
	case strings.EqualFold(p.Encoding, "base64"):
		body = wrap(body, "\r\n")
	case strings.EqualFold(p.Encoding, "quoted-printable"):
		body = wrap(body, "=\r\n")
	}
	r.out.Write(header)
	r.out.Write(body)
	return nil
}

// wrap breaks the long lines of an encoded body with softBreak, never within "=XX".
func wrap(body []byte, softBreak string) (out []byte) {
	const width, longest = 72, 76 // whole groups of base64; RFC 2045 sections 6.7 and 6.8
	for line := range bytes.Lines(body) {
		for left := len(bytes.TrimRight(line, " \t\r\n")); left > longest; {
			at := width
			if i := bytes.IndexByte(line[width-2:width], '='); i >= 0 {
				at += i - 2
			}
			out = append(append(out, line[:at]...), softBreak...)
			line, left = line[at:], left-at
		}
		out = append(out, line...)
	}
	return out
}

// foldHeader folds the lines of a header that are too long (RFC 5322 section 2.2.3).
func foldHeader(header []byte) (out []byte) {
	var name []byte
	for line := range bytes.Lines(header) {
		if line[0] != ' ' && line[0] != '\t' {
			name, _, _ = bytes.Cut(line, []byte(":"))
		}
		if !ShortLines(line) {
			line = foldLine(spaceItems(string(name), line))
		}
		out = append(out, line...)
	}
	return out
}

// listedAddress matches up to the next comma that is not in a quoted string.
var listedAddress = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|[^",])*, ?|.+`)

// spaceItems inserts spaces between the items of a list field, so that it can be folded there.
func spaceItems(name string, line []byte) []byte {
	switch strings.ToLower(name) {
	case "references", "in-reply-to":
		return bytes.ReplaceAll(line, []byte("><"), []byte("> <"))
	case "to", "cc", "reply-to":
		return listedAddress.ReplaceAllFunc(line, func(item []byte) []byte {
			if item[len(item)-1] == ',' {
				return append(bytes.Clone(item), ' ')
			}
			return item
		})
	}
	return line
}

// foldLine folds a long line before white space, as late as possible and without creating a blank
// line.
func foldLine(line []byte) (out []byte) {
	for left := len(bytes.TrimRight(line, " \t\r\n")); !ShortLines(line); {
		indent := len(line) - len(bytes.TrimLeft(line, " \t"))
		at := bytes.LastIndexAny(line[:min(left, MaxLine+1)], " \t")
		if at < indent {
			break
		}
		out = append(append(out, line[:at]...), "\r\n"...)
		line, left = line[at:], left-at
	}
	return append(out, line...)
}
