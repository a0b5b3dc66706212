package sql

import (
	"context"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// step is a line of EXPLAIN QUERY PLAN (https://www.sqlite.org/eqp.html), with those below it.
type step struct {
	Detail string
	Below  []*step
}

// Kind classifies the step as scan, search, sort or other.
func (s *step) Kind() string {
	for _, kind := range []string{"scan", "search"} {
		if strings.HasPrefix(strings.ToLower(s.Detail), kind) {
			return kind
		}
	}

	if strings.Contains(s.Detail, "TEMP B-TREE") {
		return "sort"
	}
	return "other"
}

// plannedVerbs begin the statements that change rows and have a plan.
var plannedVerbs = syntax.NewKeywords("INSERT REPLACE UPDATE DELETE")

// explains reports whether the page shows the statement's plan, and does not run it.
func (e *execution) explains() bool {
	return e.View == "plan" && (e.selects() || plannedVerbs.Has(syntax.Verb(e.firstSQL)))
}

// plan returns SQLite's query plan for the statement.
func (e *execution) plan(ctx context.Context) ([]*step, error) {
	steps := map[int64]*step{0: {Below: []*step{}}}
	st := e.statement(0, 0)
	st.SQL = "EXPLAIN QUERY PLAN " + st.SQL

	_, _, err := e.session.Run(ctx, st, rowFunc(func(row []storage.SQLValue) {
		s := &step{Detail: text(row[3])}
		steps[number(row[0])] = s
		above := steps[number(row[1])]
		if above == nil {
			above = steps[0]
		}
		above.Below = append(above.Below, s)
	}))
	return steps[0].Below, err
}
