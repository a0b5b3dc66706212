// Package unicode15 classifies, maps and normalizes text by Unicode 15.0, whichever version Go has. Use it for
// results that are stored or indexed. Unicode 16 gave "ɤ" a capital, for example: with Go's own tables, an index on
// upper(name) would no longer find the rows that an earlier release wrote.
package unicode15

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"

	"trivet/internal/base/textutil"
)

// firstAddition is the lowest character of a later version. It spares most alphabets the search in assigned.
const firstAddition = 0x88f

var assigned = rangetable.Assigned("15.0.0")

func isLater(r rune) bool { return r >= firstAddition && !unicode.Is(assigned, r) }

// mapped returns to, unless a later version brought the mapping.
func mapped(from, to rune) rune {
	if from != to && (isLater(from) || isLater(to)) {
		return from
	}
	return to
}

// ToLower is like [unicode.ToLower].
func ToLower(r rune) rune { return mapped(r, unicode.ToLower(r)) }

// ToUpper is like [unicode.ToUpper].
func ToUpper(r rune) rune { return mapped(r, unicode.ToUpper(r)) }

// ToTitle is like [unicode.ToTitle].
func ToTitle(r rune) rune { return mapped(r, unicode.ToTitle(r)) }

// Lower is like [strings.ToLower].
func Lower(text string) string {
	if textutil.IsASCII(text) {
		return strings.ToLower(text)
	}
	return strings.Map(ToLower, text)
}

// Upper is like [strings.ToUpper].
func Upper(text string) string {
	if textutil.IsASCII(text) {
		return strings.ToUpper(text)
	}
	return strings.Map(ToUpper, text)
}

// IsLetterOrDigit reports whether r is in the category L or Nd.
func IsLetterOrDigit(r rune) bool { return (unicode.IsLetter(r) || unicode.IsDigit(r)) && !isLater(r) }

// IsMark is like [unicode.IsMark].
func IsMark(r rune) bool { return unicode.IsMark(r) && !isLater(r) }

// IsAlphabetic reports whether r has the property Alphabetic, as letters and most vowel signs do.
func IsAlphabetic(r rune) bool {
	sinceUnicode16 := 0x363 <= r && r <= 0x36f || 0x1dd3 <= r && r <= 0x1de6 // combining Latin letters
	return unicode.In(r, unicode.L, unicode.Nl, unicode.Other_Alphabetic) && !sinceUnicode16 && !isLater(r)
}

// Normalize is like [norm.Form.String]. A later character stays as it is, and nothing combines across it.
func Normalize(form norm.Form, text string) string {
	if normal := form.String(text); normal == text || !strings.ContainsFunc(text, isLater) {
		return normal
	}

	var out strings.Builder
	start := 0
	for i, r := range text {
		if isLater(r) {
			out.WriteString(form.String(text[start:i]))
			size, _ := out.WriteRune(r)
			start = i + size
		}
	}
	return out.String() + form.String(text[start:])
}

// Quotef is like [fmt.Appendf] for the input of a digest, whose texts must have the verb %q. That verb escapes the
// characters that Go does not know, such as the emoji of a later version.
func Quotef(format string, args ...any) []byte {
	var out []byte
	for _, r := range fmt.Sprintf(format, args...) {
		if isLater(r) {
			out = append(out, strings.Trim(strconv.QuoteRuneToASCII(r), "'")...)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return out
}
