package sqlfunc

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Step is one of the SQLite statements that together make a statement with several writes.
//
// In PostgreSQL, all parts of a statement see the tables as they were before it. So when a step
// reads a table that earlier ones have changed, a CTE of the same name hides the table, and shows
// the changed rows as they were.
//
// The pre-update hook keeps those old rows, and rows pass between steps as JSON parameters. An UPDATE or
// DELETE skips the rows that an earlier step has written, and an upsert fails on them. Foreign keys are
// deferred until the last step.
type Step struct {
	SQL   string
	With  string   `json:",omitempty"` // the definitions of CTEs that SQL needs
	Reads []string `json:",omitempty"` // the tables that it queries
	// Name and Columns are those of the CTE that gives later steps its rows.
	Name    string   `json:",omitempty"`
	Columns []string `json:",omitempty"`
	// Table is the one that it changes. The CTE pg_written has the ids of the rows that earlier
	// steps have marked there.
	Table  string `json:",omitempty"`
	Marks  bool   `json:",omitempty"` // a further, last column has the id of each row written
	Once   bool   `json:",omitempty"` // marking a row again is an error
	Counts bool   `json:",omitempty"` // its changed rows are those of the statement
	Result bool   `json:",omitempty"` // its rows are those of the statement

	// Guarded makes it an error to change a row of Table after one of the step's functions has.
	Guarded bool `json:",omitempty"`
	// Source is the part of SQL that gives a change its rows. Each is written before the next is computed.
	// SourceWith is the change's own WITH clause, which Source may need.
	Source     string `json:",omitempty"`
	SourceWith string `json:",omitempty"`
	// Restores hides its own writes to Table from its queries.
	Restores *Restoration `json:",omitempty"`
	// Keeps lists the tables whose earlier rows its STABLE functions read, or SQL after a row of Source.
	// Views defines as CTEs the views through which the functions may do so.
	Keeps []string `json:",omitempty"`
	Views string   `json:",omitempty"`
}

// Standalone returns SQL by which a step can be compiled before the earlier ones have run.
func (s Step) Standalone(earlier []Step) string {
	with := []string{"pg_written AS (SELECT NULL AS value)"}
	for _, e := range earlier {
		if e.Name != "" {
			nulls := strings.Join(slices.Repeat([]string{"NULL"}, len(e.Columns)), ", ")
			with = append(with, fmt.Sprintf("%s(%s) AS MATERIALIZED (SELECT %s)", e.Name, syntax.Identifiers(e.Columns), nulls))
		}
	}

	if s.With != "" {
		with = append(with, s.With)
	}
	return syntax.PrependWith(strings.Join(with, ", "), s.SQL)
}

// NoColumn names the only column of a query that calls a [Writing] function and returns no row. The
// client is told that the statement has no columns.
const NoColumn = "pg_no_column"

var steps = map[string]Function{
	// steps(list, parameters) runs a JSON list of steps, and returns the rows for json_each.
	"steps": {"text bytea -> text", Writing, runSteps},
	// pack(packed, values...) appends values to the parameters for steps.
	"pack": {"bytea any... => bytea", Stable, func(_ Connection, a builtin.Args) any {
		packed, _ := a[0].([]byte)
		return append(packed, pgsql.Must(cbor.Marshal(a[1:]))...)
	}},
	// unpack(packed, index) returns one of the values, or NULL if there are none.
	"unpack": {"bytea int8 => any", Stable, func(_ Connection, a builtin.Args) any {
		return builtin.Args(unpack(a[0])).At(max(int(types.Int(a[1])), 0))
	}},
}

var unpacker = pgsql.Must(cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail,
	UTF8: cbor.UTF8DecodeInvalid}.DecMode())

func unpack(argument any) (values []any) {
	for packed, _ := argument.([]byte); len(packed) > 0; {
		var more []any
		packed = pgsql.Must(unpacker.UnmarshalFirst(packed, &more))
		values = append(values, more...)
	}
	return values
}

// maxCarried limits the bytes of the rows that steps keep for later ones and for the result.
const maxCarried = 30 << 20

// execution is the state of one call of steps.
type execution struct {
	Connection
	params  []any
	current Step
	touched map[int64]bool            // the rows of a guarded table that functions have changed
	pending []Step                    // the steps after the current one
	named   []namedRows               // the rows of earlier steps
	before  map[string]*history       // by table
	marked  map[string]map[int64]bool // by table
	carried int

	// These are set for a step that restores its table.
	undo    undoLog
	earlier *history // of that table when the step began; may be nil
}

type namedRows struct {
	Step
	*rowList
}

// history has the rows of a table that the statement has changed.
type history struct {
	changed map[int64]bool
	old     rowList // those that existed before, with their ids
}

func runSteps(c Connection, a builtin.Args) any {
	x := &execution{Connection: c, params: unpack(a[1]), before: map[string]*history{},
		marked: map[string]map[int64]bool{}}
	pgsql.Abort(json.Unmarshal([]byte(a.Text(0)), &x.pending))
	result := &rowList{}
	pgsql.Abort(c.Combine(x, func() (changed int64, err error) {
		for len(x.pending) > 0 && err == nil {
			step, rows, count := x.pending[0], &rowList{}, int64(0)
			x.pending = x.pending[1:]
			if step.Result {
				result = rows
			}
			count, err = x.run(step, rows)
			if step.Counts {
				changed += count
			}
		}
		return changed, err
	}))
	return result.String()
}

func (x *execution) run(step Step, rows *rowList) (changed int64, err error) {
	x.current = step
	x.touched = map[int64]bool{}
	if step.Restores != nil {
		defer x.beginRestoring()()
	}

	marks := step.Once || slices.ContainsFunc(x.pending, func(s Step) bool {
		return s.Table == step.Table
	})
	if x.marked[step.Table] == nil {
		x.marked[step.Table] = map[int64]bool{}
	}
	changed, err = x.query(step, func(row []any) error {
		if step.Marks {
			id := types.Int(row[len(row)-1])
			row = row[:len(row)-1]
			if step.Once && x.marked[step.Table][id] {
				return errTwice
			} else if marks {
				x.marked[step.Table][id] = true
			}
		}
		if step.Name == "" && !step.Result {
			return nil
		}
		return x.carry(rows, row)
	})
	if step.Name != "" {
		x.named = append(x.named, namedRows{step, rows})
	}
	return changed, err
}

// query runs the SQL of a step, once for each row of its source if it has one.
func (x *execution) query(step Step, row func([]any) error) (changed int64, err error) {
	if step.Source == "" {
		return x.queryOnce(step, x.params, row)
	}

	// An execution without rows fires the triggers for the statement.
	empty := step
	empty.SQL = strings.Replace(step.SQL, step.Source, step.Source+" LIMIT 0", 1)
	if _, err := x.queryOnce(empty, x.params, row); err != nil {
		return 0, err
	}

	single := step
	if step.Restores == nil && !slices.Contains(step.Keeps, step.Table) { // then only the source reads the table
		single.Reads = slices.DeleteFunc(slices.Clone(step.Reads), func(table string) bool { return table == step.Table })
	}

	source := step
	source.SQL = step.SourceWith + step.Source
	_, err = x.queryOnce(source, x.params, func(values []any) error {
		params := make([]string, len(values))
		for i := range params {
			params[i] = "?" + strconv.Itoa(len(x.params)+i+1)
		}

		single.SQL = strings.Replace(step.SQL, step.Source, "SELECT "+strings.Join(params, ", ")+" WHERE true", 1)
		count, err := x.queryOnce(single, slices.Concat(x.params, values), row)
		changed += count
		return err
	})
	return changed, err
}

func (x *execution) queryOnce(step Step, params []any, row func([]any) error) (changed int64, err error) {
	sql, args, err := x.statement(step, params)
	if err != nil {
		return 0, err
	}
	return x.Query(sql, args, row)
}

var errTouched = &pgsql.Error{State: "27000",
	Message: "tuple to be changed was already modified by an operation triggered by the current command",
	Hint:    "call the function in a statement of its own, or in an AFTER trigger"}

var errTwice = &pgsql.Error{State: "21000",
	Message: "ON CONFLICT DO UPDATE command cannot affect row a second time",
	Hint:    "remove the rows with duplicate keys from the statement"}

func (x *execution) carry(to *rowList, row []any) error {
	if x.carried += to.add(row); x.carried > maxCarried {
		return &pgsql.Error{State: "54000", Hint: "return fewer columns, or change fewer rows at a time",
			Message: fmt.Sprintf("the parts of the statement exchange more than %d MiB", maxCarried>>20)}
	}
	return nil
}

// Watches implements [Observer].
func (x *execution) Watches(table string) bool {
	return x.guards(table) || x.keeps(table) || x.current.restores(table)
}

func (x *execution) guards(table string) bool { return x.current.Guarded && x.current.Table == table }

func (x *execution) keeps(table string) bool {
	return slices.Contains(x.current.Keeps, table) || slices.ContainsFunc(x.pending, func(s Step) bool {
		return slices.Contains(s.Reads, table)
	})
}

// Changing implements [Observer].
func (x *execution) Changing(table string, id int64, old []any, byFunction bool) error {
	switch {
	case old == nil || !x.guards(table):
	case byFunction:
		x.touched[id] = true
	case x.touched[id]:
		return errTouched
	}

	if x.current.restores(table) {
		if err := x.logUndo(id, old); err != nil {
			return err
		}
	}
	if !x.keeps(table) {
		return nil
	}

	h := x.before[table]
	if h == nil {
		h = &history{changed: map[int64]bool{}}
		x.before[table] = h
	}
	if h.changed[id] {
		return nil
	}
	h.changed[id] = true
	if old == nil {
		return nil
	}
	return x.carry(&h.old, append(old, id))
}

// AsBefore implements [Observer].
func (x *execution) AsBefore(sql string, args []any) (string, []any, error) {
	if !slices.ContainsFunc(x.current.Keeps, func(table string) bool { return x.before[table] != nil }) {
		return "", nil, nil
	}

	function := &execution{Connection: x.Connection, before: x.before} // its CTEs are its own
	return function.statement(Step{SQL: numbered(sql, new(int)), With: x.current.Views, Reads: x.current.Keeps}, args)
}

// statement returns a step's SQL with the definitions that it needs, and its parameters.
func (x *execution) statement(step Step, params []any) (sql string, args []any, err error) {
	args = slices.Clone(params)
	from := func(list string) string {
		args = append(args, list)
		return " FROM json_each(?" + strconv.Itoa(len(args)) + ")"
	}
	var with []string
	mentions := func(name string) bool {
		return strings.Contains(step.SQL, name) || strings.Contains(step.With, name)
	}
	if mentions("pg_written") {
		with = append(with, "pg_written AS (SELECT value"+from(idList(x.marked[step.Table]))+")")
	}
	for _, n := range x.named {
		if mentions(n.Name) {
			with = append(with, fmt.Sprintf("%s(%s) AS MATERIALIZED (SELECT %s%s)", n.Name,
				syntax.Identifiers(n.Columns), n.cells(len(n.Columns)), from(n.String())))
		}
	}
	for _, table := range step.Reads {
		if x.before[table] == nil && !step.restores(table) {
			continue
		}

		definition, err := x.snapshot(step, table, from)
		if err != nil {
			return "", nil, err
		}
		with = append(with, definition)
	}
	if step.With != "" {
		with = append(with, step.With)
	}
	if with == nil {
		return step.SQL, args, nil
	}
	return syntax.PrependWith(strings.Join(with, ", "), step.SQL), args, nil
}

// snapshot returns the definition of a CTE that shows a table as it was before the statement. from
// returns the FROM clause for a JSON list.
func (x *execution) snapshot(step Step, table string, from func(string) string) (string, error) {
	rows := "main." + syntax.QuoteName(table)
	h := x.before[table]
	if step.restores(table) {
		rows = "(" + step.Restores.Query + ")"
		h = x.earlier
	}
	if h == nil {
		return syntax.QuoteName(table) + " AS NOT MATERIALIZED " + rows, nil
	}

	var names []string
	_, err := x.Query("SELECT name FROM pragma_table_xinfo(?)", []any{table}, func(row []any) error {
		names = append(names, types.String(row[0]))
		return nil
	})
	sql := fmt.Sprintf("%s(%s) AS NOT MATERIALIZED (SELECT %[2]s FROM %[4]s "+
		"WHERE _rowid_ NOT IN (SELECT value%[3]s)", syntax.QuoteName(table),
		syntax.Identifiers(append(names, "_rowid_")), from(idList(h.changed)), rows)
	if h.old.text != nil {
		sql += " UNION ALL SELECT " + h.old.cells(len(names)+1) + from(h.old.String())
	}
	return sql + ")", err
}

func idList(ids map[int64]bool) string {
	return string(pgsql.Must(json.Marshal(append([]int64{}, slices.Sorted(maps.Keys(ids))...))))
}

// StepsSQL returns the SQL that runs steps with the parameters of the calling statement.
func StepsSQL(steps []Step) string {
	params := 0
	for i, s := range steps {
		steps[i].With, steps[i].SQL = numbered(s.With, &params), numbered(s.SQL, &params)
		steps[i].Source = numbered(s.Source, &params)
		steps[i].SourceWith = numbered(s.SourceWith, &params)
	}
	var program strings.Builder
	encoder := json.NewEncoder(&program)
	encoder.SetEscapeHTML(false)
	pgsql.Abort(encoder.Encode(steps))
	return "pg_steps(" + syntax.QuoteText(program.String()) + ", " + packedParameters(params) + ")"
}

// RunsSteps reports whether sql contains a result of [StepsSQL].
func RunsSteps(sql string) bool {
	var name, parenthesis syntax.Token
	for t := range syntax.Scan(sql) {
		if name.Text == "pg_steps" && parenthesis.Is("(") && t.Kind == syntax.String {
			return true
		}
		name, parenthesis = parenthesis, t
	}
	return false
}

// numbered writes the parameters in sql as ?1, and raises highest to the highest number.
func numbered(sql string, highest *int) string {
	var out strings.Builder
	done := 0
	for t := range syntax.Scan(sql) {
		if t.Kind == syntax.Parameter {
			n, _ := strconv.Atoi(t.Text[1:])
			out.WriteString(sql[done:t.Pos] + "?")
			*highest, done = max(*highest, n), t.Pos+1
		}
	}
	return out.String() + sql[done:]
}

// packedParameters returns the SQL that passes the first count parameters as one argument.
func packedParameters(count int) string {
	params := make([]string, count)
	for i := range params {
		params[i] = "?" + strconv.Itoa(i+1)
	}
	return PackSQL(params)
}

// PackSQL returns the SQL of one value that holds several exactly.
func PackSQL(values []string) string {
	const most = 100 // arguments of one call
	sql := "x''"
	for some := range slices.Chunk(values, most) {
		sql = "pg_pack(" + sql + ", " + strings.Join(some, ", ") + ")"
	}
	return sql
}

// UnpackSQL returns the SQL of value i of a result of [PackSQL].
func UnpackSQL(packed string, i int) string { return fmt.Sprintf("pg_unpack(%s, %d)", packed, i) }
