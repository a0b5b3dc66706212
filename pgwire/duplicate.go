package pgwire

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
)

// duplicate adds the constraint's name and the key's values to a unique violation, for which SQLite
// names only the columns. An unknown value is shown as "?".
func (e *executor) duplicate(
	err error, table string, columns []string, stmt *statement, args []storage.SQLValue,
) error {
	t, index := e.uniqueIndex(table, columns)
	values := stmt.written(columns, args)
	if t != nil && (slices.Index(stmt.Tables, t) != 0 || routine.Triggers(t) != nil) {
		values = slices.Repeat([]string{"?"}, len(columns)) // the statement's may not be those of the row
	}

	if t != nil && index.Where == "" && slices.Contains(values, "?") {
		row, _ := e.findDuplicate(t, columns, stmt, args) // on failure, still report the original error
		for i, v := range row {
			values[i] = t.Column(columns[i]).Type.In(e.Zone()).Format(v)
		}
	}

	return &constraintError{error: err, table: table, constraint: index.Name,
		detail: fmt.Sprintf("Key (%s)=(%s) already exists.", syntax.Identifiers(columns),
			strings.Join(values, ", "))}
}

// uniqueIndex returns a table and its unique index on columns, or nil if there is none.
// The index of a partition is returned without a table.
func (e *executor) uniqueIndex(table string, columns []string) (*schema.Table, schema.Index) {
	current, err := e.Schema()
	if err != nil {
		return nil, schema.Index{}
	}

	if t, _ := current.Table(table); t != nil {
		for _, x := range t.Indexes() {
			if x.Unique && slices.EqualFunc(x.Keys, columns, strings.EqualFold) {
				return t, x
			}
		}
		return nil, e.partitionIndex(t, columns)
	}
	return nil, schema.Index{}
}

// partitionIndex returns the unique index on columns if exactly one partition of t has one.
func (e *executor) partitionIndex(t *schema.Table, columns []string) (found schema.Index) {
	if t.Partitioning == nil {
		return found
	}

	for _, b := range t.Partitioning.Bounds {
		_, x := e.uniqueIndex(b.Table, columns)
		if found.Name == "" {
			found = x
		} else if x.Name != "" {
			return schema.Index{}
		}
	}
	return found
}

// written returns the literal or parameter values that a single-row statement assigns to columns.
func (stmt *statement) written(columns []string, args []storage.SQLValue) []string {
	values := slices.Repeat([]string{"?"}, len(columns))
	for i, name := range columns {
		switch n := stmt.Written[strings.ToLower(name)].(type) {
		case *syntax.Literal:
			values[i] = n.Value()
		case *syntax.Param:
			values[i] = stmt.Params[n.Number-1].Format(args[n.Number-1])
		}
	}
	return values
}

// firstDuplicate finds the first new key that is already in the table or repeats an earlier key.
// Its arguments are the columns, the query of the keys, the table, and the number of the LIMIT
// parameter.
const firstDuplicate = `WITH pg_keys(%[1]s) AS (%[2]s)
	SELECT %[1]s FROM (SELECT *, row_number() OVER (PARTITION BY %[1]s ORDER BY pg_place) AS pg_rank
		FROM (SELECT *, row_number() OVER () AS pg_place FROM pg_keys WHERE (%[1]s) = (%[1]s)))
	WHERE pg_rank > 1 OR (%[1]s) IN (SELECT %[1]s FROM %[3]s) ORDER BY pg_place LIMIT $%[4]d`

// findDuplicate recomputes the keys of a failed statement and returns the first duplicate, or nil.
func (e *executor) findDuplicate(
	t *schema.Table, columns []string, stmt *statement, args []storage.SQLValue,
) (_ []any, err error) {
	defer pgsql.Recover(&err)

	if stmt.Keys == nil || slices.Index(stmt.Tables, t) != 0 || stmt.Keys(columns) == "" {
		return nil, nil
	}

	args = append(pgsql.Must(stmt.fit(args, e.Zone())), int64(1))
	rows, err := e.schema.Read(fmt.Sprintf(firstDuplicate, syntax.Identifiers(columns),
		stmt.Keys(columns), syntax.QuoteName(t.Name), len(args)), args...)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0], err
}

// computedDuplicate returns the detail for the violation of a unique index on expressions in a
// postgresql database, or "" unless the statement writes one row.
func (e *executor) computedDuplicate(index string, stmt *statement, args []storage.SQLValue) (_ string, err error) {
	defer pgsql.Recover(&err)

	if !e.session.databaseIsPostgreSQL() || stmt.translation == nil || stmt.Keys == nil || routine.Triggers(stmt.Tables[0]) != nil {
		return "", nil
	}

	t := stmt.Tables[0]
	at := slices.IndexFunc(t.Indexes(), func(x schema.Index) bool { return x.Name == index })
	if at < 0 {
		return "", nil
	}

	keys := strings.Join(t.Indexes()[at].Keys, ", ")
	tree := pgsql.Must(stmt.schema.Parse("SELECT " + keys))
	var columns, computed []string
	for _, token := range tree.Tokens {
		if name := token.Folded(); t.Column(name) != nil && !slices.Contains(columns, name) {
			columns = append(columns, name)
		}
	}

	if columns == nil || stmt.Keys(columns) == "" {
		return "", nil
	}

	parts := bind.NewParts(tree, bind.Env{Schema: stmt.schema, Dialect: pgsql.PostgreSQL, Zone: e.Zone()})
	var kinds []types.Type
	for _, item := range tree.Root.(*syntax.Query).Terms[0].(*syntax.Select).Items {
		kinds = append(kinds, parts.Expr(item.X, t, types.Type{}))
		computed = append(computed, parts.Text(item.X))
	}

	args = append(pgsql.Must(stmt.fit(args, e.Zone())), int64(2))
	rows := pgsql.Must(stmt.schema.Read(fmt.Sprintf("WITH pg_keys(%s) AS (%s) SELECT %s FROM pg_keys AS %s LIMIT $%d",
		syntax.Identifiers(columns), stmt.Keys(columns), strings.Join(computed, ", "), syntax.QuoteName(t.Name),
		len(args)), args...))
	if len(rows) != 1 || slices.Contains(rows[0], nil) {
		return "", nil
	}

	values := make([]string, len(kinds))
	for i, v := range rows[0] {
		values[i] = kinds[i].In(e.Zone()).Format(v)
	}
	return fmt.Sprintf("Key (%s)=(%s) already exists.", keys, strings.Join(values, ", ")), nil
}
