package pgwire

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// repeatableRead names the setting of a database that says what REPEATABLE READ means: snapshot or
// serializable.
const repeatableRead = "trivet.repeatable_read"

// declaresSnapshots reports whether REPEATABLE READ is snapshot isolation in the database.
func (e *executor) declaresSnapshots() (bool, error) {
	if !e.session.databaseIsPostgreSQL() {
		return false, nil
	}
	rows, err := e.session.sql.Inspect(e.ctx, storage.SQLStatement{SQL: "PRAGMA application_id", Arrival: e.session.arrival.Load()})
	return len(rows) == 1 && rows[0][0] == int64(dialect.SnapshotID), err
}

// snapshotIsolated reports whether the open transaction has a snapshot on the leader. One that is
// READ ONLY stays on its node, where it reads the same.
// Above READ COMMITTED, the first call in a transaction decides between snapshot isolation and validated
// reads, and records that in e.tx.
func (e *executor) snapshotIsolated() bool {
	if isolationLevels[e.session.isolation()] || e.session.sql.Status() == database.TxIdle {
		return false
	}

	if !e.tx.chosen && !e.tx.trial && e.session.checkWritable() == nil {
		if e.session.isolation() == "repeatable read" {
			e.tx.snapshot, _ = e.declaresSnapshots() // after an error, the stronger level serves
		}
		e.tx.validated = !e.tx.snapshot && e.session.databaseIsPostgreSQL()
	}
	e.tx.chosen = true
	return e.tx.snapshot || e.tx.validated
}

// takesSnapshot reports whether a statement fixes its transaction's snapshot. LOCK, savepoints
// and appending do not.
func takesSnapshot(in storage.SQLStatement) bool {
	return !in.Appends && !transactionVerbs.Has(syntax.Verb(in.SQL)) && !strings.HasPrefix(in.SQL, lockStatement)
}

// altersIsolation reports whether the statement is an ALTER DATABASE of [repeatableRead].
func (stmt *statement) altersIsolation() bool {
	if stmt.Verb != "ALTER" || len(stmt.Text) > syntax.MaxSize {
		return false
	}
	t := stmt.Tokens()
	return len(t) > 6 && t[1].Is("DATABASE") && t[3].Is("SET") && settingName(t[4:7]) == repeatableRead
}

// alterIsolation runs such a statement, of which tokens has all but the verb.
func (e *executor) alterIsolation(tokens []syntax.Token) error {
	tokens = slices.DeleteFunc(tokens, func(t syntax.Token) bool { return t.Is(";") })
	value := strings.ToLower(tokens[len(tokens)-1].Value())
	switch {
	case len(tokens) != 8 || !tokens[6].Is("=") && !tokens[6].Is("TO") || value != "snapshot" && value != "serializable":
		return pgsql.Errorf("22023", "set %s to snapshot or serializable", repeatableRead)
	case tokens[1].Folded() != e.session.database:
		return pgsql.Unsupported("ALTER DATABASE of another database", "connect to that one")
	case !e.session.databaseIsPostgreSQL():
		return pgsql.Unsupported("snapshot isolation in this dialect", "see 'trivet database convert'")
	}

	if err := e.session.checkWritable(); err != nil {
		return err
	}
	return e.do(dialect.DeclareSnapshots(value == "snapshot"))
}
