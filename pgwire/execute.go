package pgwire

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/pgsql/unchecked"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// sink receives a result: first its columns, then its rows.
type sink interface {
	begin(columns []bind.Column) error
	row(values []storage.SQLValue) error
}

// result is a [storage.SQLSink] that passes typed columns to a sink. It waits for the first row,
// because in SQLite only a value may reveal a column's type.
type result struct {
	stmt   *statement
	to     sink
	names  []storage.SQLColumn
	narrow []int // the columns to report as int4
	count  int64
}

// Columns implements [storage.SQLSink].
func (r *result) Columns(names []storage.SQLColumn) error {
	r.names = visible(r.stmt.translation, names)
	return nil
}

// Row implements [storage.SQLSink].
func (r *result) Row(row []storage.SQLValue) error {
	row = visible(r.stmt.translation, row)
	if r.count++; r.count == 1 {
		if err := r.begin(row); err != nil {
			return err
		}
	}
	return r.to.row(row)
}

// visible returns the columns or values of a row that the client gets.
func visible[T any](t *translation, row []T) []T {
	if t != nil && t.Explains && len(row) > 0 {
		return row[len(row)-1:]
	}
	return row
}

// begin passes the columns to the sink. A prepared statement keeps those that were described; any other
// completes their types from the first row, which is nil if there is none.
func (r *result) begin(first []storage.SQLValue) error {
	if r.stmt.prepared && len(r.stmt.columns) != len(r.names) {
		return errResultTypeChanged
	}
	if r.stmt.prepared {
		return r.to.begin(r.stmt.columns)
	}

	shape := r.stmt.shapeOf(r.names)
	for i, v := range first {
		if t := shape[i].Type; r.names[i].Declared == "" && t.Rigor != types.Strict && !t.Holds(v) {
			shape[i].Type = types.Type{}
		}
	}
	return r.to.begin(narrowed(typed(shape, first), r.narrow, first))
}

// run runs a statement and returns its command tag.
func (e *executor) run(stmt *statement, args []storage.SQLValue, to sink) (tag string, err error) {
	if err := e.checkAborted(stmt); err != nil {
		return "", err
	}

	var memory database.Reservation
	defer memory.Release()

	if err := memory.Await(e.ctx, e.treeSize(stmt)); err != nil {
		return "", err
	}
	if !e.keys.concern(stmt) {
		return e.retry(stmt, args, to)
	}

	err = e.withKeys(stmt, func() (err error) {
		tag, err = e.retry(stmt, args, to)
		return err
	})
	return tag, err
}

// retry runs a statement, translating it again whenever the schema has changed in between.
func (e *executor) retry(stmt *statement, args []storage.SQLValue, to sink) (tag string, err error) {
	defer stmt.prune()

	warned := ""
	for range maxAttempts {
		out := &result{stmt: stmt, to: to}
		if tag, err = e.attempt(stmt, args, out, &warned); err == nil {
			if out.count == 0 && out.names != nil {
				err = out.begin(nil)
			}
			return tag, err
		}

		if database.StateOf(err) != database.StateStale {
			return "", e.violation(toCharOffset(err, stmt.Source), stmt, args)
		}
		e.schema = nil
	}

	return "", &storage.SQLError{State: database.StateConflict, Hint: "try again",
		Message: "other sessions keep changing the database's schema"}
}

var errStale = &storage.SQLError{State: database.StateStale}

// attempt translates a statement if necessary, and passes it to the part that runs its kind. It fails with
// [database.StateStale] if the translation is outdated. warned has the warning that an earlier attempt has sent.
func (e *executor) attempt(stmt *statement, args []storage.SQLValue, out *result, warned *string) (string, error) {
	if err := e.ensureTranslated(stmt); err != nil {
		return "", err
	}
	if stmt.onPath && e.refreshSchema() {
		return "", errStale
	}
	if err := e.checkAccess(stmt); err != nil {
		return "", err
	}

	if stmt.dialect == pgsql.SQLite && e.schema.IsPostgreSQL() && stmt.Text == unchecked.ResumeSQL {
		return "SELECT 0", e.resumeConstraints()
	}

	if stmt.Warning != "" && stmt.Warning != *warned {
		*warned = stmt.Warning
		e.session.notice("01000", stmt.Warning)
	}

	args, err := stmt.fit(args, e.Zone())
	switch d := stmt.definition(); {
	case err != nil && e.refreshSchema(), stmt.schema.Filled(stmt.Tables):
		return "", errStale
	case err != nil:
		return "", err
	case stmt.Call != nil:
		return e.callRoutine(stmt, args, out)
	case d != nil && d.Verb == "DO" && d.Routine:
		return d.Verb, e.doBlock(stmt.tree, stmt.allowsSlips)
	case d != nil:
		return e.migrate(stmt, args)
	case stmt.Analyzes != "":
		return e.explainAnalyze(stmt, args, out)
	case stmt.System:
		if e.session.sql.Status() == database.TxIdle {
			e.tx.context.Began = time.Now().UnixMicro()
		}
		err := e.queryCatalog(stmt.translation, args, out.Columns, out.Row)
		return "SELECT " + strconv.FormatInt(out.count, 10), err
	}
	return e.runOnDatabase(stmt, args, out)
}

// runOnDatabase sends a translated statement to storage, and returns its command tag.
func (e *executor) runOnDatabase(stmt *statement, args []storage.SQLValue, out *result) (string, error) {
	if _, copies := out.to.(*copySink); !stmt.prepared && !copies { // COPY FROM reads 64 bits
		out.narrow = narrowColumns(stmt.Columns, false)
	}

	done, err := e.execWithFollowing(e.request(stmt, args), out)
	if err != nil && done.Kind.Transaction != "" && database.StateOf(err) == "25P01" {
		e.session.notice("25P01", "there is no transaction in progress")
		err = nil
	}
	if err == nil && done.Kind.Transaction == "BEGIN" {
		err = e.session.setAccess(stmt.Tokens(), true)
	}

	tag := stmt.tag(done)
	e.noteDrawn(stmt, tag, done)
	return tag, stmt.withClientOffset(err)
}

// request builds the storage request for a translated statement.
func (e *executor) request(stmt *statement, args []storage.SQLValue) storage.SQLStatement {
	in := storage.SQLStatement{SQL: stmt.SQL, Args: append(args, stmt.keys...), Alone: true, Continues: stmt.continues}
	switch {
	case !e.session.databaseIsPostgreSQL() && stmt.beginsWriting():
		in.Lock = true
		in.Patience = e.session.lockTimeout(false)
	case stmt.tree == nil:
	case stmt.tree.NoWait && e.session.databaseIsPostgreSQL(): // it still waits for its tables
		in.Lock = true
		in.Locking = sqlfunc.NoWait
	case stmt.tree.Locks:
		in.Lock = true
		in.Patience = e.session.lockTimeout(stmt.tree.NoWait)
	}

	if stmt.schema != nil {
		in.Schema = &stmt.schema.Version
	}

	in.Appends = stmt.Verb == "INSERT" && e.session.sql.Status() == database.TxOpen && (!e.locksRows() || e.tx.validated) &&
		stmt.appends()
	return in
}

// fit converts parameters to the current types of their target columns.
func (stmt *statement) fit(
	args []storage.SQLValue, zone *time.Location,
) (fitted []storage.SQLValue, err error) {
	fitted = slices.Clone(args)
	for i := range min(len(args), len(stmt.Params)) {
		now, described := &stmt.Params[i], &stmt.params[i]
		retyped := now.Known() && (now.OID != described.OID || now.Descriptor() != described.Descriptor())
		if retyped && stmt.mayLag && mayLoseText(*described, *now) {
			return fitted, errParameterRetyped
		}

		if retyped {
			fitted[i], err = types.Assign(args[i], described.In(zone), now.In(zone))
		} else if now.Sized {
			fitted[i], err = now.Fit(args[i])
		}
		if err != nil {
			return fitted, err
		}
	}
	return fitted, nil
}

// exec runs a statement that is already in SQLite's dialect.
// It then applies the outcome to the session: advisory locks, sequences, notices, settings and the cached
// schema.
func (e *executor) exec(in storage.SQLStatement, to storage.SQLSink) (storage.SQLOutcome, error) {
	done, _, err := e.session.sql.Run(e.ctx, e.inTransaction(in), to)
	if err != nil && e.tx.context.Autocommit && database.StateOf(err) == sqlfunc.StateNeedsBlock {
		return e.execInBlock(in, to)
	}

	if err == nil && done.Report != nil {
		err = e.adoptLocks(done.Report.Locks)
	}

	e.applyReport(done.Report)
	e.session.raiseNotices(done.Report, err)
	e.keys.note(done.Kind, err)
	err = cmp.Or(err, e.session.follow(in.SQL, done, err))
	e.history.note(in, done.Kind)
	e.temporary.written = e.temporary.written || !done.Kind.ReadOnly

	if e.procedure != nil && !done.Kind.ReadOnly {
		e.procedure.extend()
		e.procedure.wrote = e.procedure.wrote || done.Kind.Transaction+done.Kind.Savepoint == ""
	}
	if done.Warning != "" {
		e.session.notice("01000", done.Warning)
	}

	// After a rollback, a different schema may reuse the same version number.
	ends := done.Kind.Transaction != "" || done.Kind.Savepoint == "ROLLBACK"
	if done.Kind.Needs == database.PrivilegeOwn || e.migrated && ends {
		e.schema = nil
		e.migrated = e.session.sql.Status() != database.TxIdle
	}
	return done, err
}

// execInBlock is like exec, within BEGIN and COMMIT.
func (e *executor) execInBlock(in storage.SQLStatement, to storage.SQLSink) (done storage.SQLOutcome, err error) {
	if err := e.do("BEGIN"); err != nil {
		return done, err
	}
	done, err = e.exec(in, to)
	return done, e.end(err)
}

// do runs a statement in SQLite's dialect, and discards its rows.
func (e *executor) do(sql string, args ...storage.SQLValue) error {
	_, err := e.exec(storage.SQLStatement{SQL: sql, Args: args}, &storage.SQLRows{})
	return err
}

// end finishes an implicit transaction: it commits if err is nil, and otherwise rolls back.
func (e *executor) end(err error) error {
	switch {
	case e.session.sql.Status() == database.TxIdle:
		return err
	case err != nil:
		return cmp.Or(err, e.do("ROLLBACK"))
	}
	return e.do("COMMIT")
}

// tag returns the statement's command tag for CommandComplete.
func (stmt *statement) tag(done storage.SQLOutcome) string {
	verb := stmt.Verb
	if stmt.tree != nil {
		if change, ok := stmt.tree.Root.(*syntax.Change); ok {
			verb = change.Verb
		}
	}

	if stmt.Explains {
		return verb
	}

	switch verb {
	case "INSERT", "REPLACE":
		return "INSERT 0 " + strconv.FormatInt(done.Changed, 10)
	case "UPDATE", "DELETE", "MERGE":
		return verb + " " + strconv.FormatInt(done.Changed, 10)
	case "SELECT", "VALUES", "TABLE", "WITH", "(", "PRAGMA", "EXPLAIN":
		return "SELECT " + strconv.FormatInt(done.Rows, 10)
	case "CREATE", "DROP", "ALTER":
		for t := range syntax.Scan(stmt.Text) {
			if t.Is("TABLE") || t.Is("INDEX") || t.Is("VIEW") || t.Is("TRIGGER") {
				return verb + " " + strings.ToUpper(t.Text)
			}
		}
	}
	return cmp.Or(done.Kind.Transaction, verb)
}
