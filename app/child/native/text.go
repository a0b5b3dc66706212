package native

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"
)

// encodingName(label) returns the name of an encoding, or nothing.
func encodingName(a Args) (any, error) {
	if encoding, _ := htmlindex.Get(a.String(0)); encoding != nil {
		return htmlindex.Name(encoding)
	}
	return nil, nil
}

// decode(encoding, bytes, last, fatal) returns the text and the number of bytes consumed.
// ISO-8859-8-I uses the table of ISO-8859-8.
func decode(a Args) (any, error) {
	name, data, last := strings.TrimSuffix(a.String(0), "-i"), a.Bytes(1), a.Bool(2)
	if name == "utf-8" && !last {
		data, last = wholeRunes(data), true
	}
	if name == "utf-8" && utf8.Valid(data) {
		return []any{string(data), len(data)}, nil
	}
	text, taken, err := toUTF8(name, data, last)
	if a.Bool(3) && bytes.ContainsRune(text, utf8.RuneError) && !bytes.Equal(text, data[:taken]) {
		return nil, fmt.Errorf("the data is not valid %s", name)
	}
	return []any{string(text), taken}, err
}

// wholeRunes returns data without a trailing incomplete UTF-8 sequence.
func wholeRunes(data []byte) []byte {
	for i := max(0, len(data)-utf8.UTFMax+1); i < len(data); i++ {
		if !utf8.FullRune(data[i:]) {
			return data[:i]
		}
	}
	return data
}

func toUTF8(name string, data []byte, last bool) (text []byte, taken int, err error) {
	encoding, err := htmlindex.Get(name)
	if err != nil || name == "iso-2022-jp" && !last { // stateful, so decoded in one piece
		return nil, 0, err
	}
	if table, ok := encoding.(*charmap.Charmap); ok {
		for _, b := range data {
			r := table.DecodeByte(b)
			if r == utf8.RuneError && b < 0xa0 { // WHATWG maps these gaps to control characters
				r = rune(b)
			}
			text = utf8.AppendRune(text, r)
		}
		return text, len(data), nil
	}
	text = make([]byte, 3*len(data)+utf8.UTFMax)
	n, taken, err := encoding.NewDecoder().Transform(text, data, last)
	if errors.Is(err, transform.ErrShortSrc) {
		err = nil
	}
	return text[:n], taken, err
}

// fromLatin1(bytes) returns a string with a character for each byte.
func fromLatin1(a Args) (any, error) {
	text, err := charmap.ISO8859_1.NewDecoder().Bytes(a.Bytes(0))
	return string(text), err
}

// search(bytes, wanted, backwards) returns the index of wanted, or -1.
func search(a Args) (any, error) {
	if a.Bool(2) {
		return bytes.LastIndex(a.Bytes(0), a.Bytes(1)), nil
	}
	return bytes.Index(a.Bytes(0), a.Bytes(1)), nil
}
