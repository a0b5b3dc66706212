package sqlfile

import (
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// definition holds the tokens of a CREATE statement from sqlite_schema.
type definition []syntax.Token

func definitionOf(create string) definition {
	return slices.Collect(syntax.ScanIn(pgsql.SQLite, create))
}

// has reports whether these keywords or symbols follow each other somewhere.
func (d definition) has(words ...string) bool {
	for c := (syntax.Cursor{Tokens: d}); !c.Done(); c.At++ {
		if c.Sees(words...) {
			return true
		}
	}
	return false
}

// uses reports whether the definition is that of a virtual table of this module.
func (d definition) uses(module string) bool {
	using := slices.IndexFunc(d, func(t syntax.Token) bool { return t.Is("USING") })
	c := syntax.Cursor{Tokens: d}
	return c.Sees("CREATE", "VIRTUAL") && strings.EqualFold(c.Peek(using+1).Value(), module)
}

// isContentless reports whether it defines a full-text index whose texts cannot be read.
func (d definition) isContentless() bool {
	for c := (syntax.Cursor{Tokens: d}); !c.Done(); c.At++ {
		value := c.Peek(2)
		if c.Sees("content", "=") && (value.Value() == "" || value.Is(",") || value.Is(")")) {
			return d.uses("fts5")
		}
	}
	return false
}
