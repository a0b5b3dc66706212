package pgwire

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"trivet/storage"
)

// copyEncodings has the encodings of COPY by their names without punctuation. UTF-8 is nil.
var copyEncodings = map[string]*charmap.Charmap{
	"UTF8": nil, "UNICODE": nil, "SQLASCII": nil,
	"WIN1252": charmap.Windows1252, "WINDOWS1252": charmap.Windows1252,
	"LATIN1": charmap.ISO8859_1, "ISO88591": charmap.ISO8859_1,
}

func (c *copyCommand) setEncoding(name string) error {
	encoding, ok := copyEncodings[strings.ToUpper(strings.NewReplacer("-", "", "_", "").Replace(name))]
	if !ok {
		return &storage.SQLError{State: "0A000", Message: "COPY supports only the encodings UTF8, WIN1252 and LATIN1",
			Hint: "save the file as UTF-8"}
	}

	c.encoding = encoding
	return nil
}

// decode converts a line from the file's encoding.
func (c *copyCommand) decode(line []byte) (string, error) {
	if c.encoding == nil {
		return string(line), nil
	}

	var text strings.Builder
	for _, b := range line {
		r := c.encoding.DecodeByte(b)
		if r == utf8.RuneError {
			return "", &storage.SQLError{State: "22P05", Hint: "check the encoding of the file",
				Message: fmt.Sprintf("the byte %#x is no character in %s", b, c.encoding)}
		}
		text.WriteRune(r)
	}
	return text.String(), nil
}

// encode converts a line to the file's encoding, in place.
func (c *copyCommand) encode(line []byte) ([]byte, error) {
	if c.encoding == nil {
		return line, nil
	}

	encoded := line[:0]
	for _, r := range string(line) {
		b, ok := c.encoding.EncodeRune(r)
		if !ok {
			return nil, &storage.SQLError{State: "22P05", Hint: "omit ENCODING to get UTF-8",
				Message: fmt.Sprintf("%s lacks the character %q", c.encoding, r)}
		}
		encoded = append(encoded, b)
	}
	return encoded, nil
}
