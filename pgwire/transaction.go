package pgwire

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/writeset"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// transaction is the state that a session keeps for its current or next transaction.
type transaction struct {
	context   sqlfunc.Context
	started   bool // it has run a statement, so its isolation level is fixed
	chosen    bool // snapshot and validated are known
	snapshot  bool // it has snapshot isolation
	validated bool // it is serializable on the leader
	trial     bool // it stays on this node, and locks nothing
}

// inTransaction adds the state of the session and its transaction to a statement.
// If no transaction is open, it first resets e.tx for the next.
func (e *executor) inTransaction(in storage.SQLStatement) storage.SQLStatement {
	c := &e.tx.context
	c.Received = time.Now().UnixMicro()
	c.Settings = e.session.shownSettings()
	e.tx.started = e.session.sql.Status() != database.TxIdle
	if !e.tx.started {
		c.Began = c.Received
		e.tx.chosen = false
		e.tx.snapshot = false
		e.tx.validated = false
	}

	e.markTrial(&in)
	c.Autocommit = !e.tx.started
	in.Snapshot = e.snapshotIsolated() && takesSnapshot(in)
	in.Serializable = e.tx.validated || c.Autocommit && !e.readCommitted() && e.session.databaseIsPostgreSQL()
	in.Context = c
	in.Arrival = e.session.arrival.Load()

	if in.Lock {
		in.Locking |= sqlfunc.Explicit
	}

	in.ReadCommitted = e.locksRows()
	if (in.ReadCommitted || in.Serializable) && in.Patience == 0 {
		in.Patience = e.session.lockTimeout(false)
	}
	return in
}

// isolationLevels maps each isolation level to whether it is served as READ COMMITTED. The others
// are serializable, but see [executor.snapshotIsolated].
var isolationLevels = map[string]bool{
	"read uncommitted": true, "read committed": true, "repeatable read": false, "serializable": false,
}

// isolation returns the isolation level of the current or next transaction in a postgresql
// database.
func (s *session) isolation() string {
	return strings.ToLower(cmp.Or(s.settings["transaction_isolation"],
		s.settings["default_transaction_isolation"], "read committed"))
}

// showIsolation corrects the defaults of the isolation settings for a postgresql database.
func (s *session) showIsolation(all map[string]string) {
	if s.databaseIsPostgreSQL() {
		const byDefault = "default_transaction_isolation"
		all["transaction_isolation"] = s.isolation()
		all[byDefault] = cmp.Or(s.settings[byDefault], "read committed")
	}
}

func (e *executor) readCommitted() bool {
	return e.session.databaseIsPostgreSQL() && isolationLevels[e.session.isolation()]
}

// locksRows reports whether the transaction waits for the rows of others.
func (e *executor) locksRows() bool { return e.readCommitted() || e.snapshotIsolated() }

// checkIsolation refuses a bad value of an isolation setting in a postgresql database.
func (e *executor) checkIsolation(name, level string) error {
	if !e.session.databaseIsPostgreSQL() || !strings.HasSuffix(name, "transaction_isolation") {
		return nil
	}

	level = strings.ToLower(level)
	if _, known := isolationLevels[level]; !known {
		return pgsql.Errorf("22023", "invalid value for parameter %q: %.40q", name, level)
	}
	if name == "transaction_isolation" && level != e.session.isolation() && e.tx.started &&
		e.session.sql.Status() != database.TxIdle {
		return pgsql.Errorf("25001", "SET TRANSACTION ISOLATION LEVEL must be called before any query")
	}
	return nil
}

// setIsolation applies the ISOLATION LEVEL in modes, if there is one, to the current transaction if
// this is true, and otherwise to the session's default. Other databases than postgresql ones are
// always serializable.
func (s *session) setIsolation(modes []syntax.Token, this bool) error {
	at := slices.IndexFunc(modes, func(t syntax.Token) bool { return t.Is("LEVEL") })
	if !s.databaseIsPostgreSQL() || at < 0 || at+1 == len(modes) {
		return nil
	}

	level := strings.ToLower(modes[at+1].Text)
	if level != "serializable" && at+2 < len(modes) {
		level += " " + strings.ToLower(modes[at+2].Text)
	}

	if this {
		return s.configure("transaction_isolation", level, true)
	}
	return s.configure("default_transaction_isolation", level, false)
}

// generators are the functions that a statement may call and still read nothing.
var generators = syntax.NewKeywords("VALUES now nextval gen_random_uuid cast")

// appends reports whether a statement inserts one row of plain values and returns something of it,
// such as its key. See [database.Statement.Appends].
func (stmt *statement) appends() bool {
	if stmt.Verb != "INSERT" || stmt.tree == nil || len(stmt.Tables) != 1 {
		return false
	}

	t := stmt.Tables[0]
	c, ok := stmt.tree.Root.(*syntax.Change)
	if !ok || c.Returning == nil || c.Upsert || stmt.tree.Tokens[1].Is("OR") || t.Opaque ||
		slices.ContainsFunc(t.Dependents, func(o schema.Object) bool { return o.Kind == "trigger" }) ||
		strings.Contains(strings.ToUpper(t.SQL), "ON CONFLICT") {
		return false
	}

	from := c.Returning[0].From
	if c.Rows != nil {
		values, ok := c.Rows.Terms[0].(*syntax.Values)
		if !ok || len(c.Rows.Terms) > 1 || len(values.Rows) > 1 {
			return false
		}
		from = c.Rows.From
	}

	for i, token := range stmt.tree.Tokens[from:] {
		last := stmt.tree.Tokens[from+i-1]
		if token.Is("SELECT") || token.Is("IN") ||
			token.Is("(") && last.Kind != syntax.Symbol && !generators.Has(last.Text) {
			return false
		}
	}
	return true
}

// beginsWriting reports whether the statement is SQLite's BEGIN IMMEDIATE or BEGIN EXCLUSIVE.
func (stmt *statement) beginsWriting() bool {
	return stmt.Verb == "BEGIN" &&
		slices.ContainsFunc(stmt.Tokens(), func(t syntax.Token) bool { return t.Is("IMMEDIATE") || t.Is("EXCLUSIVE") })
}

// lockStatement begins the translation of LOCK.
const lockStatement = "SELECT 1 AS pg_lock"

// lockTables runs LOCK, of which tokens has all but the verb. A transaction that locks no rows takes
// the write lock of the database instead.
func (e *executor) lockTables(tokens []syntax.Token) error {
	in := storage.SQLStatement{SQL: lockStatement, Lock: true,
		Patience: e.session.lockTimeout(len(tokens) > 0 && tokens[len(tokens)-1].Is("NOWAIT"))}
	if e.locksRows() {
		if e.session.sql.Status() == database.TxIdle {
			return pgsql.Errorf("25P01", "LOCK TABLE can only be used in transaction blocks")
		}

		names, mode := lockedTables(tokens)
		if isWeak(mode) {
			in.Locking = sqlfunc.Weak
		}

		for _, name := range names {
			t, err := e.table(name)
			for err == nil && t.PartitionOf != "" { // its root has its rows
				t, err = e.table(e.schema.Path.Full(t.PartitionOf))
			}
			if err != nil {
				return err
			}
			in.SQL += e.lockCall(t.Name, mode)
		}
	}

	_, err := e.exec(in, &storage.SQLRows{})
	return err
}

// isWeak reports whether a mode of LOCK lets others write.
func isWeak(mode string) bool { return writeset.TableMode(mode) < writeset.ShareTable }

// lockCall returns the further column of [lockStatement] that locks a table, if any. Only the dialect postgresql
// has other modes than the exclusive one, and a transaction that cannot write needs none that lets others write.
func (e *executor) lockCall(table, mode string) string {
	switch {
	case isWeak(mode) && (!e.session.databaseIsPostgreSQL() || e.session.checkWritable() != nil):
		return ""
	case e.session.databaseIsPostgreSQL():
		return ", pg_lock_table(" + syntax.QuoteText(table) + ", " + syntax.QuoteText(mode) + ")"
	}
	return ", pg_lock_table(" + syntax.QuoteText(table) + ")"
}

// lockedTables returns the tables of LOCK, and the words of its mode in upper case.
func lockedTables(tokens []syntax.Token) (names []string, mode string) {
	end := slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("IN") || t.Is("NOWAIT") })
	if end < 0 {
		end = len(tokens)
	}
	listed := slices.DeleteFunc(slices.Clone(tokens[:end]),
		func(t syntax.Token) bool { return t.Is("*") || t.Is(";") })
	for i := range listed {
		if i+1 == len(listed) || listed[i+1].Is(",") {
			names = append(names, namespace.At(listed, i))
		}
	}

	var words []string
	for i := end + 1; i < len(tokens) && !tokens[i].Is("MODE"); i++ {
		words = append(words, strings.ToUpper(tokens[i].Text))
	}
	return names, strings.Join(words, " ")
}

// table returns a table that must exist.
func (e *executor) table(name string) (t *schema.Table, err error) {
	e.refreshSchema()
	current, err := e.Schema()
	if err == nil && current.IsPostgreSQL() {
		t, err = current.Relation(name)
	} else if err == nil {
		t, err = current.Table(namespace.Bare(name))
	}
	if err == nil && t == nil {
		err = hint.MissingRelation(current, "relation", name)
	}
	return t, err
}
