package syntax

import (
	"iter"
	"strings"

	"trivet/pgsql"
)

// Kind is the lexical class of a token.
type Kind uint8

// The kinds of tokens.
const (
	End       Kind = iota // of the text
	Word                  // a keyword or a name
	Quoted                // "name", `name`, [name]
	String                // 'text', E'text', $tag$text$tag$
	Blob                  // x'00ff'
	Number                // 1, 1.5e3, 0xff
	Parameter             // $1, ?1, ?
	Symbol                // an operator or punctuation
	Unclosed              // a quotation, or a comment of PostgreSQL, without its end
	Comment               // only [Lex] yields these
)

// Token is a lexical element of SQL. White space is not a token.
type Token struct {
	Kind Kind
	Text string
	Pos  int // in bytes
}

// Is reports whether the token is this keyword or symbol.
func (t Token) Is(word string) bool {
	return len(t.Text) == len(word) && strings.EqualFold(t.Text, word)
}

// End returns the position after the token.
func (t Token) End() int { return t.Pos + len(t.Text) }

// Value returns the token's text without its quotes and escapes.
func (t Token) Value() string {
	if t.Kind != Quoted && t.Kind != String {
		return t.Text
	}

	inner := t.Text[1 : len(t.Text)-1]
	switch quote := t.Text[:1]; quote {
	case "[":
		return inner
	case "$":
		tag := len(dollarTag(t.Text))
		return t.Text[tag : len(t.Text)-tag]
	case "E", "e":
		return Unescape(escapedQuotes.Replace(inner[1:]))
	default:
		return strings.ReplaceAll(inner, quote+quote, quote)
	}
}

var escapedQuotes = strings.NewReplacer(`\\`, `\\`, `\'`, `'`, `''`, `'`)

// Scan is [ScanIn] for the mixed dialect, which also reads translations and [Statement.Text].
func Scan(sql string) iter.Seq[Token] { return ScanIn(pgsql.Mixed, sql) }

// ScanIn yields the tokens of sql, without comments.
func ScanIn(d pgsql.Dialect, sql string) iter.Seq[Token] {
	return func(yield func(Token) bool) {
		lex(d, sql, func(t Token) bool { return t.Kind == Comment || yield(t) })
	}
}

// Lex yields the tokens and the comments of sql. The mixed dialect has the comments of SQLite, and the
// quotations of both.
func Lex(d pgsql.Dialect, sql string) iter.Seq[Token] {
	return func(yield func(Token) bool) { lex(d, sql, yield) }
}

const byteOrderMark = "\ufeff"

func lex(d pgsql.Dialect, sql string, yield func(Token) bool) {
	postgres := d == pgsql.PostgreSQL
	sqlite := d == pgsql.SQLite
	var last Token
	for at := 0; at < len(sql); {
		kind := Symbol
		size := 1
		switch rest := sql[at:]; {
		case rest[0] == ' ' || rest[0] >= '\t' && rest[0] <= '\r':
			at++
			continue
		case sqlite && strings.HasPrefix(rest, byteOrderMark):
			at += len(byteOrderMark)
			continue
		case strings.HasPrefix(rest, "--"):
			kind = Comment
			size = prefixLen(rest, func(c byte) bool { return c != '\n' && (c != '\r' || !postgres) })
		case strings.HasPrefix(rest, "/*"):
			kind, size = scanComment(rest, postgres)
		case sqlite:
			kind, size = scanSQLite(rest)
		case rest[0] != '[' || !postgres && !opensSubscript(last, sql, at):
			kind, size = scanOne(rest)
		}

		t := Token{kind, sql[at : at+size], at}
		if !yield(t) {
			return
		}
		if kind != Comment {
			last = t
		}
		at += size
	}
}

// scanComment scans the comment that s begins with. PostgreSQL's comments nest, and must be closed.
func scanComment(s string, postgres bool) (Kind, int) {
	if !postgres {
		_, size := scanUntil(s, Comment, "*/")
		return Comment, size
	}

	depth := 0
	for at := 0; at+1 < len(s); at++ {
		switch s[at : at+2] {
		case "/*":
			depth++
			at++
		case "*/":
			depth--
			at++
		}

		if depth == 0 {
			return Comment, at + 1
		}
	}
	return Unclosed, len(s)
}

// scanSQLite is like [scanOne] for SQLite, which has named parameters, and lacks E'…' and dollar quotes.
func scanSQLite(s string) (Kind, int) {
	switch c := s[0]; {
	case c == '?':
		return Parameter, 1 + prefixLen(s[1:], isDigit)
	case (c == ':' || c == '@' || c == '$') && len(s) > 1 && isNameByte(s[1]):
		return Parameter, 1 + prefixLen(s[1:], isNameByte)
	case c|0x20 == 'e':
		return Word, prefixLen(s, isNameByte)
	case c == '<' && strings.HasPrefix(s, "<@"): // a comparison with a parameter
		return Symbol, 1
	}
	return scanOne(s)
}

func (t Token) takesSubscript() bool {
	return t.Kind == Word || t.Kind == Quoted || t.Is(")") || t.Is("]")
}

// opensSubscript distinguishes PostgreSQL's a[1] from SQLite's [name].
func opensSubscript(last Token, sql string, at int) bool {
	return last.takesSubscript() && last.End() == at || last.Is("ARRAY") || strings.HasPrefix(sql[at:], "[]")
}

// operators lists the multi-character operators, each before any that is a prefix of it.
var operators = strings.Fields(
	"@@@ @@ @? <-> !! ~<=~ ~>=~ ~<~ ~>~ <<= >>= #- ^@ " +
		"!~~* !~~ ~~* !~* !~ ~~ ~* <= >= <> != == || ->> -> #>> #> << >> :: @> <@ && ?| ?&")

// scanOne returns the kind and the length of the token that s begins with.
func scanOne(s string) (Kind, int) {
	c := s[0]
	next := byte(0)
	if len(s) > 1 {
		next = s[1]
	}

	switch {
	case c == ',' || c == '(' || c == ')':
		return Symbol, 1
	case c == '\'':
		return scanQuoted(s, String, 0, false)
	case c|0x20 == 'e' && next == '\'':
		return scanQuoted(s, String, 1, true)
	case c|0x20 == 'x' && next == '\'':
		return scanQuoted(s, Blob, 1, false)
	case c == '"' || c == '`':
		return scanQuoted(s, Quoted, 0, false)
	case c == '[':
		return scanUntil(s, Quoted, "]")
	case c == '$' && isDigit(next), c == '?' && next != '&' && (next != '|' || startsConcat(s)):
		return Parameter, 1 + prefixLen(s[1:], isDigit)
	case c == '$' && dollarTag(s) != "":
		return scanUntil(s, String, dollarTag(s))
	case c == '.' && next == '.': // a range in PL/pgSQL
		return Symbol, 2
	case isDigit(c), c == '.' && isDigit(next):
		return Number, numberSize(s)
	case isNameByte(c):
		return Word, prefixLen(s, isNameByte)
	}

	for _, operator := range operators {
		if operator[0] == c && strings.HasPrefix(s, operator) {
			return Symbol, len(operator)
		}
	}
	return Symbol, 1
}

func startsConcat(s string) bool { return strings.HasPrefix(s, "?||") }

// scanQuoted scans a quotation whose opening quote is s[open]. A doubled quote does not end it.
func scanQuoted(s string, kind Kind, open int, backslashes bool) (Kind, int) {
	for i := open + 1; i < len(s); i++ {
		switch {
		case backslashes && s[i] == '\\', s[i] == s[open] && i+1 < len(s) && s[i+1] == s[open]:
			i++
		case s[i] == s[open]:
			return kind, i + 1
		}
	}
	return Unclosed, len(s)
}

// scanUntil scans a token whose opening delimiter is as long as closer.
func scanUntil(s string, kind Kind, closer string) (Kind, int) {
	if i := strings.Index(s[len(closer):], closer); i >= 0 {
		return kind, i + 2*len(closer)
	}
	return Unclosed, len(s)
}

// dollarTag returns the $tag$ that s begins with, if any.
func dollarTag(s string) string {
	end := 1 + prefixLen(s[1:], func(c byte) bool { return c != '$' && isNameByte(c) })
	if end < len(s) && s[end] == '$' {
		return s[:end+1]
	}
	return ""
}

func numberSize(s string) int {
	n := 1
	for n < len(s) && (isNameByte(s[n]) || s[n] == '.' && !strings.HasPrefix(s[n:], "..")) {
		n++
	}

	signed := n+1 < len(s) && (s[n] == '+' || s[n] == '-') && isDigit(s[n+1])
	if signed && s[n-1]|0x20 == 'e' && s[1]|0x20 != 'x' {
		n += 1 + prefixLen(s[n+1:], isDigit)
	}
	return n
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isNameByte(c byte) bool {
	return c|0x20 >= 'a' && c|0x20 <= 'z' || isDigit(c) || c == '_' || c == '$' || c >= 0x80
}

// prefixLen counts the bytes at the beginning of s that are in a class.
func prefixLen(s string, in func(byte) bool) int {
	n := 0
	for n < len(s) && in(s[n]) {
		n++
	}
	return n
}
