package overload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Scope has what a source may name beside the columns of its own queries. It need not be complete.
type Scope struct {
	Tables []string // as items of FROM
	// Values are columns that are being declared, or parameters. Each has its name and its canonical type.
	Values []routine.Param
}

// positional replaces the $ of a parameter, which makes a column's name of the same length.
const positional = '_'

// OfParameters returns the scope of a routine's body.
func OfParameters(inputs []routine.Param) Scope {
	values := slices.Clone(inputs)
	for i, p := range inputs {
		values = append(values, routine.Param{Name: fmt.Sprintf("%c%d", positional, i+1), Type: p.Type})
	}
	return Scope{Values: values}
}

// withNamedParameters returns a source whose parameters are the columns of [OfParameters].
func withNamedParameters(tree *syntax.Tree) string {
	source := []byte(tree.Source)
	for _, t := range tree.Tokens {
		if t.Kind == syntax.Parameter {
			source[t.Pos] = positional
		}
	}
	return string(source)
}

// sources returns the scope as items of FROM.
func (in Scope) sources(s *schema.Schema) []string {
	columns := []string{"NULL"}
	for _, v := range in.Values {
		name := syntax.QuoteName(cmp.Or(v.Name, "?column?"))
		columns = append(columns, "NULL::"+namespace.Spell(routine.FullType(s, v.Type))+" AS "+name)
	}
	return append(slices.Clone(in.Tables), "(SELECT "+strings.Join(columns, ", ")+") AS declared")
}
