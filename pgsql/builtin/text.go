package builtin

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unicode/utf8"

	"trivet/internal/base/unicode15"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

func ofText(f func(string) string) Function {
	return Function{"text -> text", func(a Args) any { return f(a.Text(0)) }}
}

var texts = map[string]Function{
	"upper":         ofText(unicode15.Upper),
	"lower":         ofText(unicode15.Lower),
	"initcap":       ofText(initcap),
	"reverse":       ofText(reverse),
	"quote_ident":   ofText(syntax.Identifier),
	"quote_literal": ofText(syntax.QuoteText),
	"md5":           ofText(func(s string) string { return fmt.Sprintf("%x", md5.Sum([]byte(s))) }),
	"left":          {"text int4 -> text", func(a Args) any { return left(a.Text(0), a.Int(1)) }},
	"right":         {"text int4 -> text", func(a Args) any { return right(a.Text(0), a.Int(1)) }},
	"lpad":          {"text int4 text? -> text", func(a Args) any { s, fill := pad(a); return fill + s }},
	"rpad":          {"text int4 text? -> text", func(a Args) any { s, fill := pad(a); return s + fill }},
	"repeat":        {"text int4 -> text", func(a Args) any { return repeat(a.Text(0), a.Int(1)) }},
	"starts_with": {"text text -> bool", func(a Args) any {
		return strings.HasPrefix(a.Text(0), a.Text(1))
	}},
	"hashtext": {"text -> int4", func(a Args) any { // for lock keys; the values differ from PostgreSQL's
		return int(int32(crc32.ChecksumIEEE([]byte(a.Text(0)))))
	}},
	"substring":  {"text int4 int4? -> text", substring},
	"split_part": {"text text int4 -> text", splitPart},
	"translate":  {"text text text -> text", translate},
	"format":     {"text any...? => text", format},
	"encode":     {"bytea text -> text", encode},
	"decode":     {"text text -> bytea", decode},
}

func initcap(s string) string {
	within := false
	return strings.Map(func(r rune) rune {
		r = unicode15.ToLower(r)
		if !within {
			r = unicode15.ToUpper(r)
		}
		within = unicode15.IsLetterOrDigit(r)
		return r
	}, s)
}

func reverse(s string) string {
	s = left(s, len(s)) // valid UTF-8
	out := make([]byte, len(s))
	for at, r := range s {
		utf8.EncodeRune(out[len(s)-at-utf8.RuneLen(r):], r)
	}
	return string(out)
}

// left returns the first n characters, or all but the last -n.
func left(s string, n int) string {
	if n < 0 {
		n += utf8.RuneCountInString(s)
	}
	return types.Left(s, n)
}

// right returns the last n characters, or all but the first -n.
func right(s string, n int) string {
	skipped := -n
	if n >= 0 {
		skipped = utf8.RuneCountInString(s) - n
	}
	s = left(s, len(s)) // valid UTF-8
	return s[len(types.Left(s, skipped)):]
}

func repeat(s string, n int) string {
	bound(len(s)*n, maxResult)
	return strings.Repeat(s, max(n, 0))
}

func pad(a Args) (text, fill string) {
	width := max(a.Int(1), 0)
	text, fill = left(a.Text(0), width), " "
	if len(a) > 2 {
		fill = a.Text(2)
	}
	missing := width - utf8.RuneCountInString(text)
	return text, left(repeat(fill, missing), missing)
}

func substring(a Args) any {
	text, skipped := a.Text(0), a.Int(1)-1
	if a.Int(2) < 0 {
		pgsql.Abort(pgsql.Errorf("22011", "negative substring length not allowed"))
	}
	if len(a) > 2 {
		text = left(text, max(skipped+a.Int(2), 0))
	}
	if skipped <= 0 {
		return left(text, len(text))
	}
	return right(text, -skipped)
}

func splitPart(a Args) any {
	text, separator, n, count := a.Text(0), a.Text(1), a.Int(2), 1
	if separator != "" {
		count += strings.Count(text, separator)
	}
	if n == 0 {
		return invalid("field position must not be zero")
	} else if n < 0 {
		n += count + 1
	}
	if n < 1 || n > count {
		return ""
	} else if count > 1 {
		for ; n > 1; n-- {
			_, text, _ = strings.Cut(text, separator)
		}
		text, _, _ = strings.Cut(text, separator)
	}
	return text
}

func translate(a Args) any {
	from, to := []rune(a.Text(1)), []rune(a.Text(2))
	bound(len(a.Text(0))*len(from), maxWork)
	return strings.Map(func(r rune) rune {
		if i := slices.Index(from, r); i >= len(to) {
			return -1
		} else if i >= 0 {
			return to[i]
		}
		return r
	}, a.Text(0))
}

func format(a Args) any {
	var b strings.Builder
	for rest, next := a.Text(0), 1; ; next++ {
		before, after, _ := strings.Cut(rest, "%")
		b.WriteString(before)
		bound(b.Len(), maxResult)
		switch {
		case after == "":
			return b.String()
		case after[0] == '%':
			b.WriteByte('%')
			next--
		case next >= len(a):
			return invalid("too few arguments for format()")
		case after[0] == 's':
			b.WriteString(a.Text(next))
		case after[0] == 'I':
			b.WriteString(syntax.Identifier(a.Text(next)))
		case after[0] == 'L' && a.At(next) == nil:
			b.WriteString("NULL")
		case after[0] == 'L':
			b.WriteString(syntax.QuoteText(a.Text(next)))
		default:
			return invalid("format() knows %%s, %%I and %%L")
		}
		rest = after[1:]
	}
}

func encode(a Args) any {
	data := []byte(a.Text(0))
	switch a.Text(1) {
	case "hex":
		return hex.EncodeToString(data)
	case "base64":
		return base64.StdEncoding.EncodeToString(data)
	}
	return invalid("the encoding is hex or base64")
}

func decode(a Args) any {
	read := hex.DecodeString
	if a.Text(1) == "base64" {
		read = base64.StdEncoding.DecodeString
	} else if a.Text(1) != "hex" {
		return invalid("the encoding is hex or base64")
	}
	data, err := read(a.Text(0))
	if err != nil {
		return invalid("invalid %s data", a.Text(1))
	}
	return data
}
