package database

import (
	"slices"
	"strings"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/planner"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/sqlhook"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file helps SQLite to plan the statements of clients.

// refreshStatistics updates the planner's statistics before an execution, if they are due. Only postgresql
// databases, which have a table of counters, get statistics: elsewhere another plan could change the order
// of rows that programs rely on.
func (s *stmt) refreshStatistics(nested bool) {
	c := s.c
	if c.authorizer == nil || s.info.Needs == PrivilegeOwn || !c.statistics.Due(s.p, &s.usage, nested) ||
		!c.hasTable(sqlfunc.CounterTable) {
		return
	}

	was := c.authorizer.internal
	c.authorizer.internal = true
	changed := c.statistics.Refresh(&s.usage)
	c.authorizer.internal = was

	if changed {
		c.expireStatements()
	}
}

// expireStatements makes SQLite prepare each statement again before its next execution.
func (c *conn) expireStatements() {
	lib.Xsqlite3_set_authorizer(c.tls, c.db, cptr.OfFunc(authorize), c.db)
}

// countSteps adds the VM steps of a finished execution to the statement's usage and to the process's
// total.
func (s *stmt) countSteps() {
	const reset = 1
	steps := int64(uint32(lib.Xsqlite3_stmt_status(s.c.tls, s.p, lib.SQLITE_STMTSTATUS_VM_STEP, reset)))
	s.usage.Steps += steps
	sqlhook.Steps.Add(steps)
}

// improved returns a query on virtual tables, or a faster one with the same columns in its place.
// In that case it finalizes st.
func (c *conn) improved(st *stmt) *stmt {
	if c.tableSet == 0 || st.mail != nil || !st.info.ReadOnly {
		return st
	}

	sql := planner.RewriteNative(st.source(), tableSets.Of(c.tableSet).describe)
	if sql == st.source() {
		return st
	}

	faster, _, err := c.prepare(sql, lib.SQLITE_PREPARE_PERSISTENT)
	if err != nil { // it exceeds a limit
		return st
	}
	if !slices.Equal(faster.describe(), st.describe()) {
		faster.finalize()
		return st
	}

	st.finalize()
	return faster
}

// describe implements [planner.Tables].
func (s *tableSet) describe(n *syntax.Name) *schema.Table {
	i := slices.IndexFunc(s.tables, func(t Table) bool { return strings.EqualFold(t.Name, n.Name) })
	if i < 0 {
		return nil
	}

	t := &schema.Table{Object: schema.Object{Kind: mailview.Schema, Name: n.Name}}
	for _, c := range s.tables[i].Columns {
		if c.Argument { // another table may supply it
			return nil
		}
		t.Columns = append(t.Columns, &schema.Column{Name: c.Name, Type: types.Declared(c.Type)})
	}
	return t
}
