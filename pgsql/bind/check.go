package bind

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/unchecked"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// testAllChecks makes a finished UPDATE or upsert test the checks that an unchanged row may fail. SQLite tests
// only those with an assigned column, so one of their columns is assigned to itself. A later assignment wins.
func (b *binder) testAllChecks(n *syntax.Change, target *relation) {
	if n.Set == nil {
		return
	}

	assignments := ""
	for _, c := range target.table.Constraints {
		if c.Kind != syntax.Check || strings.HasPrefix(c.Name, schema.DomainMark) || !unchecked.MayFail(c) {
			continue
		}

		names := inputsOf(target.table, c.Expr)
		if names != nil && !slices.ContainsFunc(names, func(name string) bool { return pgrewrite.Assigns(n, name) }) {
			assignments += fmt.Sprintf(" %s = %s.%[1]s,", syntax.QuoteName(names[0]), syntax.QuoteName(target.name))
		}
	}
	if assignments == "" {
		return
	}

	tree := pgsql.Must(syntax.Parse(b.Text(n)))
	at := tree.Root.(*syntax.Change).Set[0].Columns[0].From
	for !tree.Tokens[at].Is("SET") {
		at--
	}

	end := tree.Tokens[at].End()
	b.Replace(n, tree.Source[:end]+assignments+tree.Source[end:])
}

// inputsOf returns the columns that an expression names, with each generated one replaced by its inputs.
func inputsOf(t *schema.Table, sql string) (names []string) {
	for _, name := range t.Mentioned(sql) {
		if generated := t.Column(name).Generated; generated != "" {
			names = append(names, t.Mentioned(generated)...)
		} else {
			names = append(names, name)
		}
	}
	return names
}
