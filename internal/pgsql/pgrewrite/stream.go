package pgrewrite

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Stream describes an UPDATE or DELETE that writes each row before it computes the next.
type Stream struct {
	Rows          string   // the changed table, or a copy of it
	Tests         []string // the conditions that a row must pass when its turn has come
	ReturnsJoined bool     // RETURNING needs the carried columns
}

// ApplyStream is like [Filter.Apply], but moves the tests and the values of SET into one query, the source.
// That first finds all rows that pass the filter, and then computes one result at a time. The caller can so
// run the statement once for each result.
func (f *Filter) ApplyStream(verb, head string, s Stream) (statement, source string) {
	names := []string{"pg_row"}
	results := []string{"pg_joined.pg_row"}
	if s.ReturnsJoined {
		for _, name := range numbered(len(f.Carried)) {
			names = append(names, name)
			results = append(results, "pg_joined."+name)
		}
	}

	if verb == "UPDATE" {
		head = replaceAssigned(head, func(value string) string {
			name := fmt.Sprint("pg_value", len(names))
			names = append(names, name)
			results = append(results, value)
			return "pg_joined." + name
		})
	}

	// CASE keeps the tests in order, and after the lookup of the row.
	isJoined := f.rowID() + " = pg_joined.pg_row"
	tests := strings.Join(slices.Concat([]string{isJoined}, s.Tests), " AND ")
	source = fmt.Sprintf("SELECT %s FROM (%s) AS pg_joined CROSS JOIN %s AS %s WHERE %s AND CASE WHEN %s THEN 1 END",
		strings.Join(results, ", "), MaterializedFence("("+f.Matching(f.Carried...)+" GROUP BY 1)"),
		s.Rows, syntax.QuoteName(f.Alias), isJoined, tests)

	joined := "pg_joined(" + strings.Join(names, ", ") + ") AS MATERIALIZED (" + source + ")"
	return syntax.PrependWith(joined, head+f.amongJoined(verb)), source
}

// replaceAssigned passes the value of each column in an UPDATE through replace. The statement ends with its
// SET list.
func replaceAssigned(update string, replace func(value string) string) string {
	tree := pgsql.Must(syntax.Parse(update))
	tree.Noise = nil
	w := syntax.NewWriter(tree)

	for _, a := range tree.Root.(*syntax.Change).Set {
		w.Replace(a.X, "("+strings.Join(replaceValues(w, a, replace), ", ")+")")
	}
	return w.String()
}

// replaceValues returns the SQL for each column of an assignment. A subquery for several columns passes
// through replace as one value, so that it runs once and they all come from one row.
func replaceValues(w *syntax.Writer, a syntax.Assignment, replace func(value string) string) (values []string) {
	if !SharesSubquery(a) {
		for i := range a.Columns {
			values = append(values, replace(AssignedValue(w, a, i)))
		}
		return values
	}

	row := replace(selectFromSubquery(w, a, sqlfunc.PackSQL(numbered(len(a.Columns)))))
	for i := range a.Columns {
		values = append(values, sqlfunc.UnpackSQL(row, i))
	}
	return values
}

// SharesSubquery reports whether several columns take their values from one subquery.
func SharesSubquery(a syntax.Assignment) bool {
	row, isRow := a.X.(*syntax.Row)
	return len(a.Columns) > 1 && (!isRow || len(row.Items) != len(a.Columns))
}

// selectFromSubquery returns the SQL of a result that is computed from the numbered columns of such a subquery.
func selectFromSubquery(w *syntax.Writer, a syntax.Assignment, result string) string {
	names := strings.Join(numbered(len(a.Columns)), ", ")
	return fmt.Sprintf("(WITH pg_given(%s) AS %s SELECT %s FROM pg_given)", names, w.Text(a.X), result)
}

// AssignedValue returns the SQL for column i of an assignment.
func AssignedValue(w *syntax.Writer, a syntax.Assignment, i int) string {
	switch {
	case len(a.Columns) == 1:
		return w.Text(a.X)
	case SharesSubquery(a):
		return selectFromSubquery(w, a, numbered(len(a.Columns))[i])
	}
	return w.Text(a.X.(*syntax.Row).Items[i])
}
