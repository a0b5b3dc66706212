package pgfunc

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/unicode15"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Functions whose names begin with pg_ and have no types are those of package builtin.
var texts = []entry{
	inline("|| textcat(text, text) text; ||(text, scalar) text; ||(scalar, text) text", "($1 || $2)"),
	inline("length char_length character_length(text) int4; length octet_length(bytea) int4",
		"length($1)"),
	inline("octet_length(text) int4; octet_length(bpchar) int4", "octet_length($1)"),
	inline("bit_length(text) int4; bit_length(bytea) int4", "(octet_length($1) * 8)"),
	inline("lower(text) text", "pg_lower($1)"),
	inline("upper(text) text", "pg_upper($1)"),
	inline("initcap(text) text", "pg_initcap($1)"),
	inline("reverse(text) text", "pg_reverse($1)"),
	inline("left(text, int4) text", "pg_left($*)"),
	inline("right(text, int4) text", "pg_right($*)"),
	inline("lpad(text, int4, text=' ') text", "pg_lpad($1, $2, $3)"),
	inline("rpad(text, int4, text=' ') text", "pg_rpad($1, $2, $3)"),
	inline("repeat(text, int4) text", "pg_repeat($*)"),
	inline("substr substring(text, int4) text; substr substring(text, int4, int4) text",
		"pg_substring($*)"),
	inline("split_part(text, text, int4) text", "pg_split_part($*)"),
	inline("translate(text, text, text) text", "pg_translate($*)"),
	inline("starts_with ^@(text, text) bool", "pg_starts_with($*)"),
	inline("btrim trim(text) text", "trim($1, ' ')"), trimming("btrim trim", strings.Trim),
	inline("ltrim(text) text", "ltrim($1, ' ')"), trimming("ltrim", strings.TrimLeft),
	inline("rtrim(text) text", "rtrim($1, ' ')"), trimming("rtrim", strings.TrimRight),
	define("strpos(text, text) int4", func(a Args) any { // SQLite's instr takes quadratic time
		if before, _, found := strings.Cut(a.text(0), a.text(1)); found {
			return utf8.RuneCountInString(before) + 1
		}
		return 0
	}),
	inline("position(text, text) int4", "pg_strpos_text_text($2, $1)"),
	define("position(bytea, bytea) int4", func(a Args) any { return strings.Index(a.text(1), a.text(0)) + 1 }),
	inline("concat(printed...) text", "concat('', $*)"),
	inline("~<~(text, text) bool", "($1 < $2)"), inline("~<=~(text, text) bool", "($1 <= $2)"),
	inline("~>~(text, text) bool", "($1 > $2)"), inline("~>=~(text, text) bool", "($1 >= $2)"),
	define("quote_ident(text) text", func(a Args) any { return quoteName(a.text(0)) }),
	inline("quote_literal(scalar) text", "pg_quote_literal_text($1)"),
	inline("quote_nullable(scalar) text", "coalesce(pg_quote_literal_text($1), 'NULL')"),
	define("parse_ident(text) text[]", func(a Args) any { return SplitName(a.text(0), syntax.Token.Folded) }),
	inline("to_hex(int8) text", "pg_to_hex_int8_int4($1, 64)"),
	inline("to_hex(int4) text", "pg_to_hex_int8_int4($1, 32)"),
	define(":to_hex(int8, int4) text", func(a Args) any {
		return strconv.FormatUint(uint64(a.int64(0))&(1<<uint(a.int(1))-1), 16)
	}),
	define(":quote_literal(text) text", func(a Args) any { return quoteLiteral(a.text(0)) }).
		needs(func(a Args) int { return built(2 * len(a.text(0))) }),
	define("replace(text, text, text) text", func(a Args) any {
		bound(replacedSize(a), maxResult)
		if a.text(1) == "" {
			return a[0]
		}
		return strings.ReplaceAll(a.text(0), a.text(1), a.text(2))
	}).needs(func(a Args) int { return min(replacedSize(a), maxResult) }),
	define("concat_ws(text, printed...) text", func(a Args) any {
		if a[0] == nil {
			return nil
		}
		return Join(a[1:], a.text(0))
	}).withNulls().needs(func(a Args) int { return built(len(a) * len(a.text(0))) }),
	define("ascii(text) int4", func(a Args) any {
		r, _ := utf8.DecodeRuneInString(a.text(0) + "\x00")
		return int(r)
	}),
	define("chr(int4) text", func(a Args) any {
		if a.int(0) < 0 {
			fail("22023", "character number must be positive")
		} else if a.int(0) == 0 || !utf8.ValidRune(rune(a.int(0))) {
			fail("54000", "%d is not the number of a character that text can have", a.int(0))
		}
		return string(rune(a.int(0)))
	}),
	define("overlay(text, text, int4) text; overlay(text, text, int4, int4) text", overlay),
	define("format(text) text; format(text, printed...) text", format).withNulls().
		needs(func(a Args) int { return built(formatSize(a)) }),
	define("normalize(text, text='NFC') text", normalize).
		needs(func(a Args) int { return built(4 * len(a.text(0))) }),
	define("unaccent(text) text", unaccent).
		needs(func(a Args) int { return built(4 * len(a.text(0))) }),
}

// SplitName returns the parts of a qualified name as an array. spell returns the name in a token.
func SplitName(name string, spell func(syntax.Token) string) string {
	bound(len(name), maxFormat)
	var parts types.ArrayBuilder
	for t := range syntax.Scan(name) {
		if !t.Is(".") {
			parts.Add(spell(t))
		}
	}
	return parts.String()
}

func replacedSize(a Args) int {
	return len(a.text(0)) + strings.Count(a.text(0), a.text(1))*len(a.text(2))
}

// Join joins the values that are not NULL.
func Join(values []any, separator string) string {
	var b strings.Builder
	before := ""
	for _, v := range values {
		if v != nil {
			b.WriteString(before + types.String(v))
			before = separator
			bound(b.Len(), maxResult)
		}
	}
	return b.String()
}

// keywords lists the words that PostgreSQL does not accept as every kind of name.
var keywords = syntax.NewKeywords(`all analyse analyze and any array as asc asymmetric authorization
	between bigint binary bit boolean both case cast char character check coalesce collate collation
	column concurrently constraint create cross current_catalog current_date current_role
	current_schema current_time current_timestamp current_user dec decimal default deferrable desc
	distinct do else end except exists extract false fetch float for foreign freeze from full grant
	greatest group grouping having ilike in initially inner inout int integer intersect interval into
	is isnull join lateral leading least left like limit localtime localtimestamp national natural
	nchar none normalize not notnull null nullif numeric offset on only or order out outer overlaps
	overlay placing position precision primary real references returning right row select
	session_user setof similar smallint some substring symmetric table tablesample then time
	timestamp to trailing treat trim true union unique user using values varchar variadic verbose
	when where window with`)

var plainName = lazyregexp.New(`^[a-z_][a-z0-9_]*$`)

func quoteName(name string) string {
	if plainName.MatchString(name) && !keywords.Has(name) {
		return name
	}
	return syntax.QuoteName(name)
}

func quoteLiteral(text string) string {
	if strings.Contains(text, `\`) {
		return "E" + syntax.QuoteText(strings.ReplaceAll(text, `\`, `\\`))
	}
	return syntax.QuoteText(text)
}

// offsetOf returns the position in bytes after the first n characters.
func offsetOf(text string, n int) int {
	for at := range text {
		if n--; n < 0 {
			return at
		}
	}
	return len(text)
}

func overlay(a Args) any {
	text, start, length := a.text(0), a.int(2)-1, utf8.RuneCountInString(a.text(1))
	if len(a) > 3 {
		length = a.int(3)
	}
	if start < 0 {
		fail("22011", "negative substring length not allowed")
	}
	return text[:offsetOf(text, start)] + a.text(1) + text[offsetOf(text, start+length):]
}

var specifier = lazyregexp.New(`^%(?:(\d{1,6})\$)?(-?)(\d{0,6}|\*)([sIL])`)

func formatSize(a Args) int {
	longest := 0
	for i := range a[1:] {
		longest = max(longest, 2*len(a.text(i+1)), min(a.int(i+1), 1e6))
	}
	return len(a.text(0)) + strings.Count(a.text(0), "%")*longest
}

func format(a Args) any {
	if a[0] == nil {
		return nil
	}
	var b strings.Builder
	at := 0
	next := func() any {
		if at++; at < 1 || at >= len(a) {
			fail("22023", "too few arguments for format()")
		}
		return a[at]
	}
	for rest := a.text(0); ; bound(b.Len(), maxResult) {
		before, _, more := strings.Cut(rest, "%")
		b.WriteString(before)
		if !more {
			return b.String()
		} else if rest = rest[len(before):]; strings.HasPrefix(rest, "%%") {
			b.WriteByte('%')
			rest = rest[2:]
			continue
		}
		found := specifier.FindStringSubmatch(rest[:min(len(rest), 20)])
		if found == nil {
			fail("22023", "format() knows %%s, %%I and %%L, but not %.9q", rest)
		}
		width := int(types.Int(found[3]))
		if found[3] == "*" {
			width = Args{next()}.int(0)
		}
		if found[1] != "" {
			at = int(types.Int(found[1])) - 1
		}
		b.WriteString(aligned(formatted(next(), found[4]), width, found[2] == "-"))
		rest = rest[len(found[0]):]
	}
}

func formatted(v any, verb string) string {
	switch {
	case verb == "s":
		return types.String(v)
	case verb == "L" && v == nil:
		return "NULL"
	case verb == "L":
		return quoteLiteral(types.String(v))
	case v == nil:
		fail("22004", "null values cannot be formatted as an SQL identifier")
	}
	return quoteName(types.String(v))
}

func aligned(text string, width int, left bool) string {
	bound(max(width, -width), 1e6)
	fill := strings.Repeat(" ", max(max(width, -width)-utf8.RuneCountInString(text), 0))
	if left || width < 0 {
		return text + fill
	}
	return fill + text
}

func normalize(a Args) any {
	form, ok := map[string]norm.Form{"NFC": norm.NFC, "NFD": norm.NFD, "NFKC": norm.NFKC,
		"NFKD": norm.NFKD}[strings.ToUpper(a.text(1))]
	if !ok {
		fail("22023", "invalid normalization form: %.20s", a.text(1))
	}
	return unicode15.Normalize(form, a.text(0))
}

// plainLetters replaces the characters that have no decomposition.
var plainLetters = strings.NewReplacer(strings.Fields(`ß ss æ ae Æ AE œ oe Œ OE ø o Ø O đ d Đ D
	ð d Ð D ł l Ł L þ th Þ TH ı i ё е Ё Е ’ ' ‘ ' “ " ” " – - — -`)...)

// unaccent removes the marks from Latin and Greek letters.
func unaccent(a Args) any {
	return strings.Map(func(r rune) rune {
		if r >= 0x300 && r <= 0x362 { // a combining mark
			return -1
		} else if r >= utf8.RuneSelf && unicode.In(r, unicode.Latin, unicode.Greek) {
			r, _ = utf8.DecodeRuneInString(norm.NFD.String(string(r)))
		}
		return r
	}, plainLetters.Replace(a.text(0)))
}

// trimming defines a function that removes the characters of a set. SQLite's has no limit on its work.
func trimming(names string, trim func(text, set string) string) entry {
	return define(names+"(text, text) text", func(a Args) any {
		bound(len(a.text(0))*len(a.text(1)), 8*maxWork)
		return trim(a.text(0), a.text(1))
	})
}
