package message

import (
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// charsetDecoder returns a transformer from a charset to UTF-8. For UTF-8, US-ASCII, and missing or
// unknown charsets it assumes UTF-8 and decodes invalid bytes as Windows-1252, which is nearly
// always readable.
func charsetDecoder(label string) transform.Transformer {
	switch strings.ToLower(strings.Trim(label, " \t\"'")) {
	case "", "utf-8", "utf8", "us-ascii", "ascii", "unknown-8bit", "x-unknown", "default":
		return lenientUTF8{}
	case "utf-16": // big endian unless there is a BOM (RFC 2781, 4.3); browsers differ
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder()
	}
	if e := findEncoding(label); e != nil {
		return e.NewDecoder()
	}
	return lenientUTF8{}
}

// findEncoding looks a charset up as browsers do (ISO-8859-1 is Windows-1252 to them, which is what senders mean), then
// in the IANA registry.
func findEncoding(label string) encoding.Encoding {
	label = strings.Trim(label, " \t\"'")
	if e, err := htmlindex.Get(label); err == nil && e != encoding.Replacement {
		return e
	}
	if e, err := ianaindex.MIME.Encoding(label); err == nil && e != nil {
		return e
	}
	return nil
}

// KnownCharset reports whether text of this charset can be decoded.
func KnownCharset(label string) bool { return findEncoding(label) != nil }

// DecodeCharset converts text from a charset to UTF-8. If the charset is empty or unknown, it
// assumes UTF-8 and decodes invalid bytes as Windows-1252.
func DecodeCharset(label string, text []byte) string {
	d := charsetDecoder(label)
	if _, lenient := d.(lenientUTF8); lenient && utf8.Valid(text) {
		return string(text)
	}
	out, _, err := transform.Bytes(d, text)
	if err != nil {
		out, _, _ = transform.Bytes(lenientUTF8{}, text)
	}
	return string(out)
}

// CharsetReader returns a reader that converts r to UTF-8, as [DecodeCharset] does.
func CharsetReader(label string, r io.Reader) io.Reader {
	return transform.NewReader(r, charsetDecoder(label))
}

// lenientUTF8 copies valid UTF-8, and decodes all other bytes as Windows-1252.
type lenientUTF8 struct{ transform.NopResetter }

// Transform implements transform.Transformer.
func (lenientUTF8) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if len(src) <= len(dst) && utf8.Valid(src) {
		return copy(dst, src), len(src), nil
	}
	for nSrc < len(src) {
		if nDst+utf8.UTFMax > len(dst) {
			return nDst, nSrc, transform.ErrShortDst
		}
		c := src[nSrc]
		if c < utf8.RuneSelf {
			dst[nDst] = c
			nDst++
			nSrc++
			continue
		}
		r, n := utf8.DecodeRune(src[nSrc:])
		if r == utf8.RuneError && n == 1 {
			if !atEOF && !utf8.FullRune(src[nSrc:]) {
				return nDst, nSrc, transform.ErrShortSrc
			}
			r = charmap.Windows1252.DecodeByte(c)
		}
		nDst += utf8.EncodeRune(dst[nDst:], r)
		nSrc += n
	}
	return nDst, nSrc, nil
}
