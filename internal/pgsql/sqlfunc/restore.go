package sqlfunc

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"trivet/internal/storage/spill"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Restoration shows a table as it was before the running step, which may insert rows and update some
// columns, but neither deletes a row nor changes its id. It copies no table, and the indexes of the other
// columns stay usable.
type Restoration struct {
	Table   string
	Query   string // returns the columns and _rowid_
	Updated []int  `json:",omitempty"` // the positions of the columns that may change

	columns []*schema.Column // those columns, while the step is bound
}

// Restore returns the restoration of a table in which a step updates the given columns.
func Restore(t *schema.Table, updated []*schema.Column) *Restoration {
	r := &Restoration{Table: t.Name, columns: updated}
	var list []string
	for i, c := range t.Columns {
		name := syntax.QuoteName(c.Name)
		if !slices.Contains(updated, c) {
			list = append(list, name)
			continue
		}

		old := fmt.Sprintf("pg_step_old_value(_rowid_, %d, %s)", len(r.Updated), name)
		if collation := c.Type.Collation(); collation != "" {
			old += " COLLATE " + collation
		}
		list = append(list, old+" AS "+name)
		r.Updated = append(r.Updated, max(i, c.Position-1)) // a dropped column keeps its place
	}

	r.Query = fmt.Sprintf("SELECT %s, _rowid_ AS _rowid_ FROM main.%s WHERE NOT pg_step_inserted(_rowid_)",
		strings.Join(list, ", "), syntax.QuoteName(t.Name))
	return r
}

// UsableDependents returns the dependents of the table without the indexes that begin with an updated column.
func (r *Restoration) UsableDependents(t *schema.Table) []schema.Object {
	unusable := map[string]bool{}
	for _, x := range t.Indexes() {
		for _, c := range r.columns {
			unusable[x.Name] = unusable[x.Name] || x.Keys[0] == c.Name
		}
	}
	return slices.DeleteFunc(slices.Clone(t.Dependents), func(o schema.Object) bool { return unusable[o.Name] })
}

// undoLog has the old values of [Restoration.Updated] for each row that a step has written.
type undoLog struct {
	file *spill.File
	rows map[int64]extent // by id; empty for a new row
}

type extent struct{ at, size int64 }

// read returns the old values of a row, or nil if the step has not updated it.
func (u undoLog) read(id int64) []any {
	e := u.rows[id]
	if e.size == 0 {
		return nil
	}

	packed := make([]byte, e.size)
	pgsql.Must(u.file.ReadAt(packed, e.at))
	return unpack(packed)
}

var restorations = map[string]Function{
	// step_inserted(id) reports whether the running step has inserted a row.
	"step_inserted": {"int8 -> bool", Volatile, func(c Connection, a builtin.Args) any {
		old, isWritten := c.Report().undo.rows[types.Int(a[0])]
		return isWritten && old.size == 0
	}},
	// step_old_value(id, number, present value) returns a value as it was before the running step.
	"step_old_value": {"int8 int8 any => any", Volatile, func(c Connection, a builtin.Args) any {
		if old := c.Report().undo.read(types.Int(a[0])); old != nil {
			return old[types.Int(a[1])]
		}
		return a[2]
	}},
}

// beginRestoring starts the undo log of the current step. A function of that step may run steps of its own.
func (x *execution) beginRestoring() (end func()) {
	x.undo = undoLog{x.TemporaryFile(), map[int64]extent{}}
	x.earlier = nil
	if h := x.before[x.current.Table]; h != nil {
		x.earlier = &history{changed: maps.Clone(h.changed), old: h.old}
	}

	report := x.Report()
	outer := report.undo
	report.undo = x.undo
	return func() {
		x.undo.file.Truncate(0)
		report.undo = outer
	}
}

func (s *Step) restores(table string) bool { return s.Restores != nil && s.Restores.Table == table }

// logUndo records the first change of a row. old is nil for a new one.
func (x *execution) logUndo(id int64, old []any) error {
	if _, isLogged := x.undo.rows[id]; isLogged {
		return nil
	}
	if old == nil {
		x.undo.rows[id] = extent{}
		return nil
	}

	values := make([]any, len(x.current.Restores.Updated))
	for i, position := range x.current.Restores.Updated {
		values[i] = old[position]
	}

	packed, err := cbor.Marshal(values)
	if err != nil {
		return err
	}

	at := x.undo.file.Size()
	if _, err := x.undo.file.Write(packed); err != nil {
		return &pgsql.Error{State: "53100", Hint: "change fewer rows at a time",
			Message: "the old values of the changed rows exceed your share of the node's free disk space"}
	}
	x.undo.rows[id] = extent{at, int64(len(packed))}
	return x.carry(&rowList{}, []any{int64(0)}) // limits the entries in memory
}
