package pgfunc

import (
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

var nestedArrays = []entry{
	define(":nested_array(text) json", func(a Args) any { return nestedArray(a.text(0)) }).
		needs(func(a Args) int { return 128 * len(a.text(0)) }),
}

// innermostArray matches an array literal without arrays in it.
var innermostArray = lazyregexp.New(`(?s)\{(?:[^{}"\\]|\\.|"(?:[^"\\]|\\.)*")*\}`)

// nestedArray converts the literal of a text array with any number of dimensions to JSON.
func nestedArray(literal string) string {
	var out strings.Builder
	brackets, done := strings.NewReplacer("{", "[", "}", "]", " ", ""), 0
	between := func(to int) {
		if strings.Trim(literal[done:to], "{}, ") != "" {
			fail("22P02", "malformed array literal: %.60q", literal)
		}
		out.WriteString(brackets.Replace(literal[done:to]))
	}
	for _, at := range innermostArray.FindAllStringIndex(literal, -1) {
		between(at[0])
		row := pgsql.Must(types.NamedExactly("text[]").Parse(literal[at[0]:at[1]]))
		out.WriteString(types.String(row))
		done = at[1]
	}
	between(len(literal))
	return types.String(pgsql.Must(types.NamedExactly("json").Parse(out.String())))
}
