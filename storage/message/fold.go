package message

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"trivet/internal/base/textutil"
	"trivet/internal/base/unicode15"
)

// Text is compared much as by i;unicode-casemap (RFC 5051, required by RFC 9051, 6.4.4): decomposed
// and in one case. Fold lowers the case after titlecasing, which does not affect equality and makes
// ASCII cheap. Use Collate for ordering.

// Fold returns s decomposed and case-folded, for comparison.
func Fold(s string) string {
	if !textutil.IsASCII(s) {
		return strings.Map(foldRune, unicode15.Normalize(norm.NFKD, s))
	}
	return strings.ToLower(s)
}

// Collate returns the sort key of s (RFC 5051, required by RFC 5256). It is decomposed and in title
// case, so that "_" and "[" sort after the letters.
func Collate(s string) string {
	if !textutil.IsASCII(s) {
		return unicode15.Normalize(norm.NFKD, strings.Map(unicode15.ToTitle, s))
	}
	return strings.ToUpper(s)
}

func foldRune(r rune) rune { return unicode15.ToLower(unicode15.ToTitle(r)) }

// AppendFolded appends the [Fold] form of src.
func AppendFolded(dst, src []byte) []byte {
	if HasEightBit(src) {
		return append(dst, Fold(string(src))...)
	}
	dst = slices.Grow(dst, len(src))
	for ; len(src) >= 8; src = src[8:] {
		const each = 0x0101010101010101
		word := binary.LittleEndian.Uint64(src)
		// The first sum sets a byte's top bit if it is at least 'A', the second if it is above 'Z'.
		upper := (word + each*(0x80-'A')) &^ (word + each*(0x7f-'Z')) & (each * 0x80)
		dst = binary.LittleEndian.AppendUint64(dst, word|upper>>2)
	}
	for _, c := range src {
		if 'A' <= c && c <= 'Z' {
			c |= 0x20
		}
		dst = append(dst, c)
	}
	return dst
}

// plainLetters maps letters that do not decompose to their usual ASCII spelling. No value is longer
// than its key in UTF-8.
var plainLetters = map[rune]string{'ß': "ss", 'æ': "ae", 'ø': "o", 'đ': "d", 'ł': "l", 'œ': "oe"}

// Unaccent removes the diacritics from folded text in place: "müller" becomes "muller". It works
// character by character, so substring matches are preserved.
func Unaccent(folded []byte) []byte {
	const firstMark, lastMark = 0x300, 0x36f
	if !HasEightBit(folded) {
		return folded
	}
	out := folded[:0]
	for rest := folded; len(rest) > 0; {
		r, n := utf8.DecodeRune(rest)
		switch {
		case 'ß' <= r && r <= 'œ' && plainLetters[r] != "":
			out = append(out, plainLetters[r]...)
		case r < firstMark || r > lastMark:
			out = append(out, rest[:n]...)
		}
		rest = rest[n:]
	}
	return out
}

// Folder folds text as it is read, a window at a time.
type Folder struct {
	r      io.Reader
	window []byte
	most   int64  // size of window after its first fill; it starts small because most texts are short
	raw    []byte // not yet folded
	folded []byte
}

const firstWindow = 2 << 10

// NewFolder returns a Folder that reads at most window bytes of r at a time.
func NewFolder(r io.Reader, window int64) *Folder {
	return &Folder{r: r, window: make([]byte, min(max(window, 1), firstWindow)), most: window}
}

// Reset switches to another reader, reusing the buffers.
func (f *Folder) Reset(r io.Reader) { f.r, f.raw = r, f.raw[:0] }

// Next returns the next piece of folded text, which is valid until the following call. It returns
// io.EOF with the last piece, which may be empty. Pieces end at character boundaries.
func (f *Folder) Next() ([]byte, error) {
	n, err := f.r.Read(f.window)
	f.raw = append(f.raw, f.window[:n]...)
	if n == len(f.window) && int64(n) < f.most {
		f.window = make([]byte, f.most)
	}
	whole := len(f.raw)
	if err == nil {
		whole = wholeRunes(f.raw)
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	f.folded = AppendFolded(f.folded[:0], f.raw[:whole])
	f.raw = append(f.raw[:0], f.raw[whole:]...)
	return f.folded, err
}

// wholeRunes returns the length of b without any incomplete character at its end.
func wholeRunes(b []byte) int {
	for i := len(b); i > 0 && i > len(b)-utf8.UTFMax; i-- {
		if utf8.RuneStart(b[i-1]) {
			if utf8.FullRune(b[i-1:]) {
				return len(b)
			}
			return i - 1
		}
	}
	return len(b)
}
