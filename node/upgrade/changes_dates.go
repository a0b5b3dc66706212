package upgrade

import (
	"fmt"

	"trivet/internal/pgsql/textdate"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// nameDateArithmetic names the stored definitions in SQLite's dialect that calculate with a date's text.
func (d definitions) nameDateArithmetic(s *schema.Schema) {
	for _, o := range pgsql.Must(s.Objects("sql IS NOT NULL")) {
		if !schema.Internal(o.Name) {
			d.report(fmt.Sprintf("database %s: %s %s keeps its results, which are probably wrong, and cannot be created again",
				d.name, o.Kind, o.Name), textdate.Check(syntax.Tokens(o.SQL)))
		}
	}
}
