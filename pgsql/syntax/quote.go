package syntax

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

// QuoteText returns text as a string literal.
func QuoteText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// QuoteName returns name as a quoted identifier.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Identifier returns name as an identifier, quoted only if necessary.
func Identifier(name string) string {
	plain := prefixLen(name, func(c byte) bool { return c >= 'a' && c <= 'z' || c == '_' || isDigit(c) })
	if name == "" || plain < len(name) || isDigit(name[0]) || Reserved(name) || ReservedInPostgreSQL(name) {
		return QuoteName(name)
	}
	return name
}

// Identifiers returns names as a comma-separated list of identifiers.
func Identifiers(names []string) string {
	written := make([]string, len(names))
	for i, name := range names {
		written[i] = Identifier(name)
	}
	return strings.Join(written, ", ")
}

// Keywords is a case-insensitive set of words.
type Keywords map[string]bool

// NewKeywords returns the set of the space-separated words.
func NewKeywords(words string) Keywords {
	set := Keywords{}
	for word := range strings.FieldsSeq(strings.ToLower(words)) {
		set[word] = true
	}
	return set
}

// Has reports whether word is in the set.
func (k Keywords) Has(word string) bool {
	var buffer [32]byte // longer than any keyword
	lower := buffer[:copy(buffer[:], word)]
	for i, c := range lower {
		if c >= 'A' && c <= 'Z' {
			lower[i] |= 0x20
		}
	}
	return k[string(lower)]
}

var reserved = NewKeywords(`ADD ALL ALTER AND AS AUTOINCREMENT BETWEEN CASE CHECK COLLATE COMMIT
	CONSTRAINT CREATE DEFAULT DEFERRABLE DELETE DISTINCT DROP ELSE ESCAPE EXCEPT EXISTS FOREIGN FROM
	GROUP HAVING IN INDEX INSERT INTERSECT INTO IS ISNULL JOIN LIMIT NOT NOTHING NOTNULL NULL ON OR
	ORDER PRIMARY REFERENCES RETURNING SELECT SET TABLE THEN TO TRANSACTION UNION UNIQUE UPDATE
	USING VALUES WHEN WHERE`)

// Reserved reports whether SQLite accepts word as a name only in quotes.
func Reserved(word string) bool { return reserved.Has(word) }

var reservedInPostgreSQL = NewKeywords(`all analyse analyze and any array as asc asymmetric authorization binary
	both case cast check collate collation column concurrently constraint create cross current_catalog
	current_date current_role current_schema current_time current_timestamp current_user default deferrable
	desc distinct do else end except false fetch for foreign freeze from full grant group having ilike in
	initially inner intersect into is isnull join lateral leading left like limit localtime localtimestamp
	natural not notnull null offset on only or order outer overlaps placing primary references returning
	right select session_user similar some symmetric table tablesample then to trailing true union unique
	user using variadic verbose when where window with`)

// ReservedInPostgreSQL reports whether PostgreSQL accepts word as the name of a table or a column
// only in quotes.
func ReservedInPostgreSQL(word string) bool { return reservedInPostgreSQL.Has(word) }

// Unescape resolves the backslashes of an escape string, or of a field of COPY.
func Unescape(s string) string {
	var b strings.Builder
	for {
		before, after, _ := strings.Cut(s, `\`)
		if after == "" {
			return b.String() + s
		}
		b.WriteString(before)
		text, size := escape(after)
		b.WriteString(text)
		s = after[size:]
	}
}

// escape decodes the escape sequence that s begins with, after its backslash, and returns its length.
func escape(s string) (text string, size int) {
	if i := strings.IndexByte("bfnrtv", s[0]); i >= 0 {
		return "\b\f\n\r\t\v"[i : i+1], 1
	}

	from := 0
	digits := 3
	base := 8
	if i := strings.IndexByte("xuU", s[0]); i >= 0 {
		from = 1
		digits = 2 << i // 2 for \x, 4 for \u, 8 for \U
		base = 16
	}

	for end := min(from+digits, len(s)); end > from; end-- {
		n, err := strconv.ParseUint(s[from:end], base, 31)
		if err != nil {
			continue // try fewer digits
		}
		if digits <= 3 { // octal and \x give a byte, not a code point
			return string([]byte{byte(n)}), end
		}

		if rest := s[end:]; utf16.IsSurrogate(rune(n)) && len(rest) >= 6 && rest[:2] == `\u` {
			low, _ := strconv.ParseUint(rest[2:6], 16, 31)
			if r := utf16.DecodeRune(rune(n), rune(low)); r != unicode.ReplacementChar {
				return string(r), end + 6
			}
		}
		return string(rune(n)), end
	}
	return s[:1], 1
}
