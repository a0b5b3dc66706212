package catalog

import (
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/portable"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// printer gives the definitions of a database's objects as the catalogue shows them.
type printer interface {
	// Types returns the type of each column.
	Types(*schema.Table) []types.Type
	// Default returns a column's default, or "". typeName is the name of the column's type.
	Default(t *schema.Table, c *schema.Column, typeName string) string
	// Expression returns the expression of a CHECK or a generated column.
	Expression(*schema.Table, *schema.Constraint) string
	// Index returns the SQL of an index's keys, without their order, and its definition from USING
	// on.
	Index(*schema.Table, schema.Index) (keys []string, definition string)
	// View returns the query of a view.
	View(*schema.Table) (string, error)
}

func (c *catalog) newPrinter() printer {
	if c.exact {
		return asWritten{asStored{c.schema}}
	} else if c.dumping {
		return portable.New(c.schema)
	}
	return asStored{c.schema}
}

// asStored prints the definitions that SQLite has.
type asStored struct{ schema *schema.Schema }

func (p asStored) Types(t *schema.Table) (all []types.Type) {
	for _, c := range bind.Columns(p.schema, t) {
		all = append(all, c.Type)
	}
	return all
}

// Default formats a constant as PostgreSQL does, because migration tools compare the text.
func (asStored) Default(t *schema.Table, column *schema.Column, typeName string) string {
	clause := t.Clause(column, syntax.Default)
	if clause == nil || strings.EqualFold(clause.Expr, "NULL") {
		return ""
	}
	switch literal, _ := clause.X.(*syntax.Literal); {
	case clause.Expr == "("+bind.RandomUUID+")":
		return "gen_random_uuid()"
	case !t.Strict:
	case clause.Expr == bind.Now:
		return "now()"
	case literal != nil && literal.Kind == syntax.String:
		return syntax.QuoteText(column.Type.Format(literal.Value())) + "::" + typeName
	case column.Type.Is(types.Bool):
		if truth, err := strconv.ParseBool(clause.Expr); err == nil {
			return strconv.FormatBool(truth)
		}
	}
	return clause.Expr
}

func (asStored) Expression(_ *schema.Table, k *schema.Constraint) string { return k.Expr }

func (asStored) Index(t *schema.Table, x schema.Index) (keys []string, definition string) {
	keys = slices.Clone(x.Keys)
	ordered := make([]string, len(keys))
	for i, key := range keys {
		if t.Column(key) != nil {
			keys[i] = syntax.Identifier(key)
		}
		ordered[i] = keys[i]
		if x.Descending[i] {
			ordered[i] += " DESC"
		}
	}
	definition = "USING btree (" + strings.Join(ordered, ", ") + ")"
	if x.Where != "" {
		definition += " WHERE " + x.Where
	}
	return keys, definition
}

func (asStored) View(t *schema.Table) (string, error) {
	if tree, d := t.Definition(); d != nil && d.Query != nil {
		return tree.Text(d.Query), nil
	}
	return t.SQL, nil
}
