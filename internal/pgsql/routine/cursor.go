package routine

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Cursor reads the tokens of a definition or a body. Its methods fail through [pgsql.Abort].
type Cursor struct{ syntax.Cursor }

// CursorOn returns a cursor at the start of a statement that has been parsed.
func CursorOn(tree *syntax.Tree) *Cursor {
	return &Cursor{syntax.Cursor{Source: tree.Source, Tokens: tree.Tokens}}
}

// NewCursor returns a cursor at the start of a body, or of a part of one.
func NewCursor(source string) *Cursor {
	s := syntax.Read(pgsql.PostgreSQL, source)
	if s.Err() != nil { // earlier releases have stored bodies whose comments end only if they do not nest
		s = syntax.Read(pgsql.Mixed, source)
	}

	c := &Cursor{syntax.Cursor{Source: s.Text}}
	c.Tokens = slices.Collect(syntax.ScanIn(s.Dialect, s.Text))
	return c
}

// OneOf consumes one of these words, and returns it.
func (c *Cursor) OneOf(words ...string) string {
	i := slices.IndexFunc(words, c.Peek(0).Is)
	if i < 0 {
		c.Unexpected()
	}
	c.At++
	return words[i]
}

// Name consumes an identifier.
func (c *Cursor) Name() string {
	if !isName(c.Peek(0)) {
		c.Unexpected()
	}
	return c.Next().Folded()
}

// ObjectName consumes a name that may be qualified by a schema, and returns it as a written name.
func (c *Cursor) ObjectName() string {
	name := c.Name()
	if !c.Accept(".") {
		return name
	} else if name == "pg_catalog" {
		return c.Name()
	}
	return namespace.Join(name, c.Name())
}

// Until consumes the tokens before a semicolon, an unmatched bracket or one of the words, and
// returns their text. Words within brackets or CASE … END do not count.
func (c *Cursor) Until(words ...string) string {
	from := c.At
	for depth := 0; !c.Done(); c.At++ {
		switch field := c.Peek(-1).Is(".") || c.Peek(-1).Is("AS"); {
		case field && isName(c.Peek(0)):
		case depth == 0 && (c.SeesAny(words...) || c.SeesAny(")", "]")), c.Sees(";"):
			return c.Since(from)
		case c.SeesAny("(", "[", "CASE"):
			depth++
		case c.SeesAny(")", "]", "END") && depth > 0:
			depth--
		}
	}
	return c.Since(from)
}

func isName(t syntax.Token) bool { return t.Kind == syntax.Word || t.Kind == syntax.Quoted }

// InBody returns an error of a body with its position in the whole statement. body is the string
// that holds the body, or else its first token.
func InBody(err *pgsql.Error, body syntax.Token) *pgsql.Error {
	placed := *err
	if placed.Offset > 0 {
		placed.Offset += body.Pos
	}
	if placed.Offset > 0 && body.Kind == syntax.String {
		placed.Offset += max(strings.Index(body.Text, body.Value()), 1) // the opening quote
	}
	return &placed
}
