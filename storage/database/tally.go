package database

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/sqlhook"
	"trivet/pgsql/syntax"
)

// runTallied executes a statement of a transaction, and adds its changes to the tally of ctx, if any.
//
// The console's preview asks for the tally. The request comes in the context, so it passes through the
// translation, and travels to the leader in the Statement. The counts are part of a rerun's digest, so a
// COMMIT cannot cascade further than its statements did.
func (s *Session) runTallied(ctx context.Context, in Statement, sink Sink) (Outcome, string, error) {
	total := sqlhook.TallyFrom(ctx)
	in.Tally = total != nil
	out, rest, err := s.runInside(ctx, in, sink)
	if in.Tally && err == nil && out.Tally != nil {
		total.Add(out.Tally)
	}
	return out, rest, err
}

// executeTallied is like [workspace.execute], and counts the changed rows if the client has asked.
func (w *workspace) executeTallied(ctx context.Context, in Statement, st *stmt, sink Sink, most int64) (Outcome, error) {
	if !in.Tally || st.info.ReadOnly || st.info.Explain {
		return w.execute(ctx, st, sink, most)
	}

	var dropped sqlhook.RowCounts
	if st.info.drops != "" { // the hook does not see these rows
		err := w.Query("SELECT count(*) FROM "+syntax.QuoteName(st.info.drops),
			func(row []Value) { dropped.Deleted = row[0].(int64) })
		if err != nil {
			return Outcome{}, err
		}
	}

	w.tally = sqlhook.NewTally()
	w.installHook()
	if !w.recording { // statements that were prepared without a hook may not call it
		w.expireStatements()
	}

	out, err := w.execute(ctx, st, sink, most)
	if dropped.Deleted > 0 && isUsersTable(st.info.drops) {
		w.tally.Tables[st.info.drops] = dropped
	}

	out.Tally = w.tally
	w.tally = nil
	w.installHook()
	return out, err
}

func isUsersTable(name string) bool {
	return !namespace.IsReserved(name) && !strings.HasPrefix(name, "sqlite_")
}

// tallyRow counts a row that the running statement changes, unless [conn.Query] runs it.
func (c *conn) tallyRow(op int32, oldID, newID int64) {
	if c.tally == nil || !isUsersTable(c.table) || cptr.At[lib.Tsqlite3](c.db).Fflags&lib.SQLITE_IgnoreChecks != 0 {
		return
	}

	rows := c.tally.Tables[c.table]
	switch op {
	case lib.SQLITE_INSERT:
		rows.Inserted++
	case lib.SQLITE_UPDATE:
		rows.Updated++
	default:
		rows.Deleted++
	}

	if op != lib.SQLITE_INSERT {
		rows.Identity += xxhash.Sum64(binary.AppendVarint(nil, oldID))
	}

	checksRows := func(t sqlhook.Guard) bool { return t.Name == c.table && t.Written != nil }
	if op != lib.SQLITE_DELETE && slices.ContainsFunc(c.guards.tables, checksRows) {
		rows.Written = append(rows.Written, newID)
	}
	c.tally.Tables[c.table] = rows
}
