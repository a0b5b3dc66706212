package pgfunc

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// escape returns the escape character of LIKE or SIMILAR TO, or -1 if there is none.
func (a Args) escape(i int) rune {
	r, size := utf8.DecodeRuneInString(a.text(i))
	if size < len(a.text(i)) {
		fail("22025", "the escape string must be empty or one character")
	} else if size == 0 {
		return -1
	}
	return r
}

// Like matches a pattern of LIKE that has no escapes.
func Like(text, pattern string) bool { return like(text, pattern, -1) }

// like matches a pattern of LIKE. After a mismatch it returns only to the last %, so it takes at
// most the product of the two lengths.
func like(text, pattern string, escape rune) bool {
	retryText, retryPattern, retries, work := "", "", false, 0
	for text != "" {
		work++
		bound(work, maxWork)
		want, size := utf8.DecodeRuneInString(pattern)
		wild := want != escape
		if !wild {
			var more int
			if want, more = utf8.DecodeRuneInString(pattern[size:]); more == 0 {
				fail("22025", "LIKE pattern must not end with escape character")
			}
			size += more
		}
		switch got, length := utf8.DecodeRuneInString(text); {
		case wild && want == '%' && size == len(pattern):
			return true
		case wild && want == '%':
			pattern = pattern[size:]
			retryText, retryPattern, retries = text, pattern, true
		case size > 0 && (got == want || wild && want == '_'):
			text, pattern = text[length:], pattern[size:]
		case !retries:
			return false
		default:
			_, length = utf8.DecodeRuneInString(retryText)
			retryText = retryText[length:]
			text, pattern = retryText, retryPattern
		}
	}
	return pattern == "" || escape != '%' && strings.Trim(pattern, "%") == ""
}

// similar converts a pattern of SIMILAR TO to a regular expression.
func similar(pattern string, escape rune) string {
	bound(len(pattern), maxFormat)
	var b strings.Builder
	escaped, inClass := false, false
	for _, r := range pattern {
		c := string(r)
		switch {
		case escaped && r < utf8.RuneSelf:
			b.WriteString(`\` + c)
		case r == escape && !escaped:
			escaped = true
			continue
		case inClass || r == '[':
			b.WriteString(strings.ReplaceAll(c, `\`, `\\`))
			inClass = r != ']'
		case r == '%':
			b.WriteString(".*")
		case r == '_':
			b.WriteString(".")
		case strings.ContainsRune(`\.^$`, r):
			b.WriteString(regexp.QuoteMeta(c))
		default:
			b.WriteString(c)
		}
		escaped = false
	}
	return "^(?:" + b.String() + ")$"
}
