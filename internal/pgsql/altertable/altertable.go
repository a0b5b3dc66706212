package altertable

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/gin"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Database is a client's session.
type Database interface {
	// Schema returns the current schema.
	Schema() (*schema.Schema, error)
	// Run runs a step and returns its rows.
	Run(Step) ([][]any, error)
	// Large reports whether the statement has already exceeded the limits of a transaction.
	Large() bool
}

// Step is a statement in SQLite's dialect, or a list of edits.
type Step struct {
	SQL   string
	Args  []any
	Edits []schema.Edit
	// Unchecked turns off foreign keys, and keeps references from following a renamed table.
	Unchecked bool
	// Client gives the statement the arguments of the client's statement.
	Client bool
}

// Change is a change of one table. New has its SQL, and its indexes and triggers in Dependents.
type Change struct {
	Old, New *schema.Table
	// Values has the expressions, over the old row, of the columns whose stored values change.
	Values map[string]string
	// Rebuild makes it write all rows again, even if Values is empty.
	Rebuild bool
	// Setup creates what Values needs, for a copy outside the transaction. It may be nil.
	Setup func(prefix string) []Step
}

// NeedsCopy is the error of a change that must be prepared with [Change.Copy].
type NeedsCopy struct{ Change }

func (n *NeedsCopy) Error() string { return "table " + n.Old.Name + " must be copied first" }

// job is a change on a database. Its methods fail through [pgsql.Abort].
type job struct {
	Change
	db Database
}

// Apply makes the change within the session's transaction. It fails through [pgsql.Abort]. The
// caller checks new foreign keys.
func (c Change) Apply(db Database) {
	j := job{c, db}
	if p := j.prepared(); p != nil {
		p.replace()
	} else if len(c.Values) == 0 && !c.Rebuild && j.sameLayout() && !j.defaultInUse() {
		j.edit()
	} else {
		j.rebuild()
	}
}

func (j job) run(sql string, args ...any) [][]any {
	return pgsql.Must(j.db.Run(Step{SQL: sql, Args: args}))
}

func (j job) unchecked(sql string) { pgsql.Must(j.db.Run(Step{SQL: sql, Unchecked: true})) }

func (j job) redefine(edits ...schema.Edit) { pgsql.Must(j.db.Run(Step{Edits: edits})) }

func (j job) schema() *schema.Schema { return pgsql.Must(j.db.Schema()) }

func (j job) exists(table string) bool { return pgsql.Must(j.schema().Table(table)) != nil }

func (j job) name() string { return syntax.QuoteName(j.Old.Name) }

// heavy precedes work that writes as much as the table or an index holds.
func (j job) heavy() {
	if j.db.Large() {
		pgsql.Abort(&NeedsCopy{j.Change})
	}
}

// Names of tables that exist only within a transaction.
const (
	asideTable = "trivet_rebuilt"
	probeTable = "trivet_probe"
)

// rebuild recreates the table with its rows, indexes, triggers and counter. The old table is
// renamed without updating foreign keys and views, so they then refer to the new one.
func (j job) rebuild() {
	j.heavy()
	aside := asideTable
	for j.exists(aside) {
		aside += "_"
	}
	j.unchecked("ALTER TABLE " + j.name() + " RENAME TO " + aside)
	j.run(j.New.SQL)
	if j.exists("sqlite_sequence") {
		j.run("UPDATE sqlite_sequence SET name = ? WHERE name = ?", j.New.Name, aside)
	}
	j.unchecked(j.insertion(j.New.Name, aside))
	j.unchecked("DROP TABLE " + aside)
	j.create(j.New.Dependents)
}

// create creates indexes and triggers. It omits the triggers of a copy and of an inverted index,
// whose owners thereby learn that those are outdated.
func (j job) create(objects []schema.Object) {
	for _, o := range objects {
		if !IsCopy(o.Name) && !gin.Owns(o.Name) {
			j.run(o.SQL)
		}
	}
}

// Empty deletes all rows of a table without reading them or firing triggers.
func Empty(db Database, t *schema.Table) {
	j := job{Change{Old: t}, db}
	pgsql.Must(db.Run(Step{SQL: "DROP TABLE " + j.name(), Unchecked: !IsTemporary(t.Name)}))
	j.run(t.SQL)
	j.create(t.Dependents)
}

// IsTemporary reports whether an object belongs to one session.
func IsTemporary(name string) bool { return strings.HasPrefix(name, schema.TemporaryPrefix) }

// rowid is the name for a row's id that tables least often use for a column.
const rowid = "_rowid_"

// insertion returns the statement that copies all rows. The source has the old table's name.
func (j job) insertion(into, from string) string {
	var columns, values []string
	if j.New.RowID() == nil && j.New.HasRowID() && j.New.Column(rowid) == nil &&
		j.Old.Column(rowid) == nil {
		columns, values = []string{rowid}, []string{rowid}
	}
	for _, c := range j.New.Stored() {
		if value := j.value(c); value != "" {
			columns, values = append(columns, c.Name), append(values, value)
		}
	}
	return "INSERT OR ABORT INTO " + syntax.QuoteName(into) + " (" + syntax.Identifiers(columns) +
		") SELECT " + strings.Join(values, ", ") + " FROM " + syntax.QuoteName(from) + " AS " +
		j.name()
}

// value returns the expression for a new column, or "" if it gets its default.
func (j job) value(c *schema.Column) string {
	value := j.Values[c.Name]
	if old := j.Old.Column(c.Name); value == "" && old != nil && old.Position == c.Position {
		value = syntax.QuoteName(c.Name)
	}
	if c == j.New.RowID() && c.Position > 0 {
		return j.New.RequireKey(c, cmp.Or(value, c.Fallback, "NULL"))
	}
	return value
}

// Widens reports whether each stored value of the type from is the same value of the type to.
func Widens(from, to types.Type) bool {
	order := []types.OID{types.Int2, types.Int4, types.Int8}
	larger := !to.Sized || from.Sized && to.Size >= from.Size
	switch {
	case from == to:
		return true
	case from.Is(order...) && to.Is(order...):
		return slices.Index(order, from.OID) <= slices.Index(order, to.OID)
	case from.Is(types.Varchar, types.Text) && to.Is(types.Varchar, types.Text):
		return larger
	case from.Is(types.Numeric) && to.Is(types.Numeric):
		return larger && (!to.Sized || from.Scale == to.Scale)
	case from.IsArray() && to.IsArray():
		return Widens(from.Element(), to.Element())
	default:
		return from.OID == to.OID && from.Is(types.Time, types.Timestamp, types.Timestamptz) && larger
	}
}
