package database

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/dialect"
)

// RestrictDrops is a statement after which its transaction enforces foreign keys, and fails at a
// DROP TABLE that deletes or changes rows of other tables.
const RestrictDrops = "PRAGMA " + restrictPragma

const restrictPragma = "restrict_drop_table"

// rowCounts counts changed rows.
type rowCounts map[rowEvent]int64

type rowEvent struct{ table, verb string }

var rowVerbs = map[int32]string{
	lib.SQLITE_DELETE: "deleted", lib.SQLITE_UPDATE: "changed", lib.SQLITE_INSERT: "inserted",
}

// String returns a text such as `2 rows deleted in table "fee"`.
func (counts rowCounts) String() string {
	var parts []string
	for event, count := range counts {
		rows := "rows"
		if count == 1 {
			rows = "row"
		}
		parts = append(parts, fmt.Sprintf("%d %s %s in table %q", count, rows, event.verb, event.table))
	}

	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// dropTable executes DROP TABLE. SQLite first deletes the table's rows, which triggers the ON
// DELETE actions of other tables. dropTable then fails after [RestrictDrops] and in the dialect auto,
// and otherwise reports them as a warning.
func (w *workspace) dropTable(ctx context.Context, st *stmt, sink Sink) (Outcome, error) {
	w.endCapture() // the feed has no rows for schema changes
	counts := rowCounts{}
	w.changed = counts
	w.installHook()
	out, err := st.run(ctx, sink, 0)
	w.changed = nil
	w.installHook()

	maps.DeleteFunc(counts, func(event rowEvent, _ int64) bool {
		return event.table == st.info.drops || strings.HasPrefix(event.table, "sqlite_")
	})

	switch {
	case err != nil, len(counts) == 0:
		return out, err
	case w.keys.mode != keysRestricted && w.dialect() != dialect.Auto:
		out.Warning = fmt.Sprintf("DROP TABLE %q cascaded: %s", st.info.drops, counts)
		return out, nil
	}

	if err := w.execInternal("ROLLBACK"); err != nil {
		return out, err
	}

	return out, fail(StateDependent,
		"to rebuild the table and keep these rows, put PRAGMA foreign_keys=OFF before; "+
			"to remove it, first drop the tables that refer to it, or DELETE its rows",
		"DROP TABLE %q would cascade: %s", st.info.drops, counts)
}
