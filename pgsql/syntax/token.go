package syntax

import (
	"iter"
	"regexp"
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
	Unclosed              // a quotation without its end
)

// Token is a lexical element of SQL. White space and comments are not tokens.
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

// Scan yields the tokens of sql.
func Scan(sql string) iter.Seq[Token] {
	return func(yield func(Token) bool) {
		var last Token
		for at := skipSpace(sql, 0); at < len(sql); at = skipSpace(sql, last.End()) {
			kind, size := Symbol, 1
			if sql[at] != '[' || !opensSubscript(last, sql, at) {
				kind, size = scanOne(sql[at:])
			}
			if last = (Token{kind, sql[at : at+size], at}); !yield(last) {
				return
			}
		}
	}
}

// opensSubscript distinguishes PostgreSQL's a[1] from SQLite's [name].
func opensSubscript(last Token, sql string, at int) bool {
	operand := last.Kind == Word || last.Kind == Quoted || last.Is(")") || last.Is("]")
	return operand && last.End() == at || last.Is("ARRAY") || strings.HasPrefix(sql[at:], "[]")
}

func skipSpace(s string, at int) int {
	for at < len(s) {
		closer := "\n"
		switch c := s[at]; {
		case c == ' ' || c >= '\t' && c <= '\r':
			at++
			continue
		case strings.HasPrefix(s[at:], "/*"):
			closer = "*/"
		case !strings.HasPrefix(s[at:], "--"):
			return at
		}
		_, rest, _ := strings.Cut(s[at+2:], closer)
		at = len(s) - len(rest)
	}
	return at
}

var nestedComment = regexp.MustCompile(`/\*([^*]|\*+[^*/])*\**/\*`)

// flattenComments blanks the comments of a statement in which they may be nested, as only PostgreSQL
// allows.
func flattenComments(sql string) string {
	if !strings.Contains(sql, "/*") || !nestedComment.MatchString(sql) {
		return sql
	}
	out := []byte(sql)
	for at := 0; at < len(sql); {
		switch rest := sql[at:]; {
		case strings.HasPrefix(rest, "/*"):
			size := commentSize(rest)
			copy(out[at:], strings.Repeat(" ", size))
			at += size
		case strings.HasPrefix(rest, "--"):
			line, _, _ := strings.Cut(rest, "\n")
			at += len(line)
		case rest[0] == '[':
			at++
		default:
			_, size := scanOne(rest)
			at += size
		}
	}
	return string(out)
}

// commentSize returns the length of the comment that s begins with, including those nested in it.
func commentSize(s string) int {
	for at, depth := 0, 0; at < len(s); at++ {
		if strings.HasPrefix(s[at:], "/*") {
			at, depth = at+1, depth+1
		} else if strings.HasPrefix(s[at:], "*/") {
			if at, depth = at+1, depth-1; depth == 0 {
				return at + 1
			}
		}
	}
	pgsql.Abort(pgsql.Errorf("42601", "unterminated /* comment"))
	return len(s)
}

// operators lists the multi-character operators, each before any that is a prefix of it.
var operators = strings.Fields(
	"@@@ @@ @? <-> !! ~<=~ ~>=~ ~<~ ~>~ <<= >>= #- ^@ " +
		"!~~* !~~ ~~* !~* !~ ~~ ~* <= >= <> != == || ->> -> #>> #> << >> :: @> <@ && ?| ?&")

func scanOne(s string) (Kind, int) {
	c, next := s[0], byte(0)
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
		return Parameter, 1 + run(s[1:], isDigit)
	case c == '$' && dollarTag(s) != "":
		return scanUntil(s, String, dollarTag(s))
	case isDigit(c), c == '.' && isDigit(next):
		return Number, numberSize(s)
	case isNameByte(c):
		return Word, run(s, isNameByte)
	}
	for _, operator := range operators {
		if operator[0] == c && strings.HasPrefix(s, operator) {
			return Symbol, len(operator)
		}
	}
	return Symbol, 1
}

func startsConcat(s string) bool { return strings.HasPrefix(s, "?||") }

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
	end := 1 + run(s[1:], func(c byte) bool { return c != '$' && isNameByte(c) })
	if end < len(s) && s[end] == '$' {
		return s[:end+1]
	}
	return ""
}

func numberSize(s string) int {
	n := run(s, func(c byte) bool { return c == '.' || isNameByte(c) })
	signed := n+1 < len(s) && (s[n] == '+' || s[n] == '-') && isDigit(s[n+1])
	if signed && s[n-1]|0x20 == 'e' && s[1]|0x20 != 'x' {
		n += 1 + run(s[n+1:], isDigit)
	}
	return n
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isNameByte(c byte) bool {
	return c|0x20 >= 'a' && c|0x20 <= 'z' || isDigit(c) || c == '_' || c == '$' || c >= 0x80
}

// run counts the bytes at the beginning of s that are in a class.
func run(s string, in func(byte) bool) int {
	n := 0
	for n < len(s) && in(s[n]) {
		n++
	}
	return n
}
