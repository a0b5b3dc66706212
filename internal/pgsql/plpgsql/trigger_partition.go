package plpgsql

import (
	"slices"
	"strconv"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// All rows of a partitioned table are stored in the topmost one, which also has the triggers. But the trigger of a
// row must see the name of that row's partition.

// place names a table for a trigger.
type place struct{ name, schemaName string }

func placeOf(s *schema.Schema, t *schema.Table) place {
	return place{schema.Visible(t.Name), s.Path.SchemaOf(t.Name)}
}

var placeVariables = syntax.NewKeywords("tg_table_name tg_relname tg_table_schema")

// AsksForPlace reports whether a function may use the name of its table.
func AsksForPlace(r *routine.Routine) bool {
	return slices.ContainsFunc(routine.NewCursor(r.Body).Tokens, func(t syntax.Token) bool { return placeVariables.Has(t.Value()) })
}

// router finds the partition of the row in the variable NEW.
type router struct {
	places []place
	query  *query // returns an index of places, or NULL if no partition takes the row
}

func newRouter(s *schema.Schema, t *schema.Table, p *program) *router {
	onlyNew := *p.implicit[0] // other variables may have the names of columns
	onlyNew.outer = nil

	r := &router{}
	choice := routine.FromHome(s, r.choose(s, t))
	r.query = &query{text: "SELECT " + choice + " FROM (SELECT NEW.*) AS pg_row", scope: &onlyNew, ofTrigger: true}
	return r
}

// choose returns an expression for the index of the place of a row of t.
func (r *router) choose(s *schema.Schema, t *schema.Table) string {
	if t.Partitioning == nil {
		r.places = append(r.places, placeOf(s, t))
		return strconv.Itoa(len(r.places) - 1)
	}

	whens, otherwise := " WHEN false THEN 0", ""
	for _, b := range t.Partitioning.Bounds {
		switch partition := pgsql.Must(s.Table(b.Table)); {
		case partition == nil: // it has just been dropped
		case b.Default:
			otherwise = " ELSE " + r.choose(s, partition)
		default:
			whens += " WHEN " + t.Partitioning.Condition(b) + " THEN " + r.choose(s, partition)
		}
	}
	return "CASE" + whens + otherwise + " END"
}

// placeOfEvent returns the table that a trigger sees. Before an UPDATE, the row is still in its old partition.
// It uses the variable NEW.
func (f *frame) placeOfEvent(g *trigger, e *event) place {
	if g.router == nil {
		return e.place
	}

	row := e.new
	if row == nil || e.old != nil && g.Timing == routine.Before {
		row = e.old
	}

	f.variables[f.implicit[0].slot] = variable{Type: e.row, row: row}
	if i, _ := f.value(g.router.query); i != nil {
		return g.router.places[types.Int(i)]
	}
	return e.place
}
