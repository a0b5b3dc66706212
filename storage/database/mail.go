package database

import (
	"context"
	"slices"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/cptr"
)

// MailViews returns the mail views for one statement. They must call viewer before each scan.
type MailViews func(sql string, viewer func() (*mailview.Viewer, error)) []Table

// mailTables are the mail views of one prepared statement.
type mailTables struct {
	tableSet
	handle uintptr
	named  []Table // those that are registered as modules
	reader *stmt
	depth  int32 // the statements that were executing when reader was prepared
}

// prepareWithMail is like [conn.prepare], but supplies each mail view that SQLite finds missing.
//
// Attaching a schema would let a bare "message" find the view in every statement. So the view is
// registered as an eponymous module, and removed with its statement, which is never cached. It is
// DIRECTONLY, which keeps views and triggers out.
func (c *conn) prepareWithMail(sql string, flags uint32) (*stmt, string, error) {
	st, rest, err := c.prepare(sql, flags)
	if mailview.InDefinition(err) {
		return nil, "", Translated(mailview.ErrStored)
	}
	if c.mailView == nil || mailview.Missing(err) == "" {
		return st, rest, err
	}

	if n := c.nesting; n.current != nil && (c.combining == nil || n.current != n.outermost ||
		!sqlfunc.RunsSteps(n.outermost.source())) {
		return nil, "", Translated(mailview.ErrStored)
	}

	m := &mailTables{depth: cptr.At[lib.Tsqlite3](c.db).FnVdbeExec}
	m.tableSet = tableSet{c, c.mailView(sql, m.viewer), lib.SQLITE_VTAB_DIRECTONLY}
	for m.handle = tableSets.Add(&m.tableSet); m.register(mailview.Missing(err)); {
		st, rest, err = c.prepare(sql, flags)
	}

	if err != nil {
		m.close()
		return nil, "", err
	}

	st.mail = m
	m.reader = st
	c.authorizer.volatile = true
	return st, rest, nil
}

// register makes a view known to SQLite. It returns false if there is no further one of that name.
func (m *mailTables) register(name string) bool {
	matches := func(t Table) bool { return t.Name == name }
	i := slices.IndexFunc(m.tables, matches)
	if i < 0 || slices.ContainsFunc(m.named, matches) {
		return false
	}

	m.named = append(m.named, m.tables[i])
	return m.c.setModule(name, eponymousModule, m.handle) == nil
}

// viewer returns whose mail a scan reads. It refuses the statements of functions and of other
// virtual tables, which find the modules too while they are registered.
func (m *mailTables) viewer() (*mailview.Viewer, error) {
	if m.c.nesting.current != m.reader || cptr.At[lib.Tsqlite3](m.c.db).FnVdbeExec != m.depth+1 {
		return nil, Translated(mailview.ErrStored)
	}
	return m.c.invocation.viewer, nil
}

// close removes the views from the connection. m may be nil.
func (m *mailTables) close() {
	if m == nil {
		return
	}

	for _, t := range m.named {
		_ = m.c.setModule(t.Name, 0, 0) // removing allocates nothing, so it cannot fail
		t.Done()
	}
	tableSets.Drop(m.handle)
}

// submitted returns a copy of statements with the fields that the session sets.
func (s *Session) submitted(ctx context.Context, statements []Statement) []Statement {
	statements = slices.Clone(statements)
	for i := range statements {
		statements[i].Viewer = s.Viewer.In(ctx)
		statements[i].Account = s.Account
		statements[i].Confirm = s.Confirm
		statements[i].knownVerb = verbOf(statements[i].SQL)
	}
	return statements
}
