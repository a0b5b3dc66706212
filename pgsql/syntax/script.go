package syntax

import (
	"slices"
	"strings"

	"trivet/pgsql"
)

// Statement is a statement as a dialect reads it. It is not safe for concurrent use.
type Statement struct {
	Dialect pgsql.Dialect
	// Source is the statement as it was written, with the comments before it and its semicolon.
	Source string
	// Text has the length of Source, and means the same to SQLite's scanner: in the dialect postgresql,
	// its comments are blank.
	Text  string
	Verb  string // the first token in upper case, or "" if there is none
	Start int    // the position of that token
	Open  bool   // it ends inside the body of a trigger, or within BEGIN ATOMIC

	tokens []Token // nil if they are not known
}

// maxCachedSize is the length in bytes up to which a statement keeps its tokens, which take far more memory.
const maxCachedSize = 16 << 10

// Next returns the first statement of a script, and the rest.
func Next(d pgsql.Dialect, script string) (s Statement, rest string) { return read(d, script, true) }

// Read returns a whole text as one statement.
func Read(d pgsql.Dialect, sql string) Statement {
	s, _ := read(d, sql, false)
	return s
}

// read scans sql as one statement. With firstOnly, it stops after the semicolon that ends the first.
func read(d pgsql.Dialect, sql string, firstOnly bool) (s Statement, rest string) {
	s = Statement{Dialect: d, Source: sql, Text: sql}
	if first := firstToken(d, sql); first.Kind != End {
		s.Verb = strings.ToUpper(first.Text)
		s.Start = first.Pos
	}
	if s.isPlain() { // a cache may know the text, so that nothing needs its tokens
		return s, ""
	}

	var end boundary
	text := normalText{source: sql}
	for t := range Lex(d, sql) {
		if d == pgsql.PostgreSQL {
			t = text.add(t)
		}
		if t.Kind == Comment {
			continue
		}

		if t.End() <= maxCachedSize {
			s.tokens = append(s.tokens, t)
		}
		if end.add(t) && firstOnly {
			s.Source, rest = sql[:t.End()], sql[t.End():]
			break
		}
	}

	s.Text = text.upTo(len(s.Source))
	s.Open = end.inBody
	if len(s.Source) > maxCachedSize {
		s.tokens = nil
	}
	return s, rest
}

func firstToken(d pgsql.Dialect, sql string) Token {
	for t := range Lex(d, sql) {
		if t.Kind != Comment && !t.Is(";") {
			return t
		}
	}
	return Token{}
}

// isPlain reports whether the source is certain to be one complete statement that needs no [normalText].
func (s *Statement) isPlain() bool {
	has := func(text string) bool { return strings.Contains(s.Source, text) }
	semicolon := strings.IndexByte(s.Source, ';')
	isSingle := semicolon < 0 || semicolon == len(s.Source)-1 && s.Verb != "CREATE"
	return isSingle && (s.Dialect != pgsql.PostgreSQL || !has("--") && !has("/*") && !has("["))
}

// allTokens returns the tokens with the semicolons.
func (s *Statement) allTokens() []Token {
	if s.tokens != nil {
		return s.tokens
	}

	tokens := slices.AppendSeq(make([]Token, 0, min(len(s.Text)/3, 256)), ScanIn(s.Dialect, s.Text))
	if len(s.Text) <= maxCachedSize {
		s.tokens = tokens
	}
	return tokens
}

// Tokens returns the tokens without the semicolons around them. The caller must not modify them.
func (s *Statement) Tokens() []Token {
	tokens := s.allTokens()
	for len(tokens) > 0 && tokens[0].Is(";") {
		tokens = tokens[1:]
	}

	for len(tokens) > 0 && tokens[len(tokens)-1].Is(";") {
		tokens = tokens[:len(tokens)-1]
	}
	return slices.Clip(tokens)
}

// Err returns an error if the statement ends within a quotation or one of PostgreSQL's comments.
func (s *Statement) Err() error { return checkClosed(s.allTokens()) }

func checkClosed(tokens []Token) error {
	if len(tokens) == 0 || tokens[len(tokens)-1].Kind != Unclosed {
		return nil
	}

	last := tokens[len(tokens)-1]
	err := pgsql.Errorf("42601", "unterminated quotation or comment at or near %.40q", last.Text)
	err.Offset = last.Pos + 1
	return err
}

// Detach copies the text, so that a tree of the statement does not retain the script around it.
func (s *Statement) Detach() {
	s.Text = strings.Clone(s.Text)
	for i, t := range s.tokens {
		s.tokens[i].Text = s.Text[t.Pos:t.End()]
	}
}

// normalText copies PostgreSQL's SQL so that the mixed dialect finds the same tokens in it. Parts of a
// statement reach SQLite and the stored schema, and are read there by other rules.
type normalText struct {
	source string
	copied []byte // up to the last change
	last   Token  // other than a comment
}

// add blanks a comment, and moves the bracket of a subscript to its operand. It returns the token as
// the copy has it.
func (n *normalText) add(t Token) Token {
	if t.Kind == Comment {
		n.blank(t)
		return t
	}

	if t.Is("[") && n.last.takesSubscript() && n.last.End() < t.Pos {
		n.blank(t)
		copy(n.copied[n.last.End()+1:], n.copied[n.last.End():])
		t.Pos = n.last.End()
		n.copied[t.Pos] = '['
	}
	n.last = t
	return t
}

// blank replaces a token by spaces, apart from its line feeds.
func (n *normalText) blank(t Token) {
	n.copied = append(n.copied, n.source[len(n.copied):t.End()]...)
	for i := t.Pos; i < t.End(); i++ {
		if n.copied[i] != '\n' {
			n.copied[i] = ' '
		}
	}
}

func (n *normalText) upTo(end int) string { return string(n.copied) + n.source[len(n.copied):end] }

// boundary finds the semicolon that ends a statement.
type boundary struct {
	last    Token
	creates bool
	subject Token // the first token that is none of [leadingWords]
	inBody  bool  // of a trigger or a function
	depth   int   // of the parentheses in a rule
}

var leadingWords = NewKeywords("EXPLAIN QUERY PLAN CREATE OR REPLACE TEMP TEMPORARY CONSTRAINT")

// add takes the next token, and reports whether it ends the statement.
func (b *boundary) add(t Token) (ends bool) {
	switch {
	case t.Is(";") && !b.inBody && b.depth <= 0:
		return b.last.Kind != End
	case b.subject.Kind == End && leadingWords.Has(t.Text):
		b.creates = b.creates || t.Is("CREATE")
	case b.subject.Kind == End:
		b.subject = t
	case b.creates:
		b.addToDefinition(t)
	}

	b.last = t
	return false
}

func (b *boundary) addToDefinition(t Token) {
	switch {
	case b.subject.Is("RULE") && t.Is("("):
		b.depth++
	case b.subject.Is("RULE") && t.Is(")"):
		b.depth--
	case b.subject.Is("TRIGGER") && t.Is("BEGIN"), routineObjects.Has(b.subject.Text) && b.last.Is("BEGIN") && t.Is("ATOMIC"):
		b.inBody = true
	case t.Is("END") && (b.last.Is(";") || b.last.Is("ATOMIC")), b.last.Is("EXECUTE") && routineObjects.Has(t.Text):
		b.inBody = false
	}
}

// Tokens returns the tokens of a statement in the mixed dialect, without semicolons.
func Tokens(sql string) (tokens []Token) {
	for t := range Scan(sql) {
		if !t.Is(";") {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// Verb is [VerbIn] for the mixed dialect.
func Verb(sql string) string { return VerbIn(pgsql.Mixed, sql) }

// VerbIn returns the first word of sql in upper case, or "" if there is no statement.
func VerbIn(d pgsql.Dialect, sql string) string { return strings.ToUpper(firstToken(d, sql).Text) }
