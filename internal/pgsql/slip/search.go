package slip

import (
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// WithSearchConfiguration returns an expression in which each to_tsvector names its configuration, as PostgreSQL
// demands of an index or a generated column.
func WithSearchConfiguration(source string) string {
	tokens := slices.Collect(syntax.ScanIn(pgsql.PostgreSQL, source))
	for i := len(tokens) - 2; i >= 0; i-- {
		if tokens[i].Is("to_tsvector") && tokens[i+1].Is("(") && hasOneArgument(tokens[i+2:]) {
			at := tokens[i+1].End()
			source = source[:at] + "'english', " + source[at:]
		}
	}
	return source
}

// hasOneArgument reports whether a call ends before its first comma. tokens follow its opening parenthesis.
func hasOneArgument(tokens []syntax.Token) bool {
	depth := 0
	for _, t := range tokens {
		switch {
		case t.Is("("), t.Is("["):
			depth++
		case depth == 0 && (t.Is(",") || t.Is(")")):
			return t.Is(")")
		case t.Is(")"), t.Is("]"):
			depth--
		}
	}
	return false
}
