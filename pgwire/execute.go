package pgwire

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/pgddl"
	"trivet/internal/pgsql/sqlfunc"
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
	s      *statement
	to     sink
	names  []storage.SQLColumn
	narrow []int // the columns to report as int4
	count  int64
}

// Columns implements [storage.SQLSink].
func (r *result) Columns(names []storage.SQLColumn) error {
	r.names = visible(r.s.translation, names)
	return nil
}

// Row implements [storage.SQLSink].
func (r *result) Row(row []storage.SQLValue) error {
	row = visible(r.s.translation, row)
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

func (r *result) begin(first []storage.SQLValue) error {
	if r.s.prepared && len(r.s.columns) != len(r.names) {
		return errShape
	} else if r.s.prepared {
		return r.to.begin(r.s.columns)
	}

	shape := r.s.shapeOf(r.names)
	for i, v := range first {
		if t := shape[i].Type; r.names[i].Declared == "" && t.Rigor != types.Strict && !t.Holds(v) {
			shape[i].Type = types.Type{}
		}
	}
	return r.to.begin(narrowed(typed(shape, first), r.narrow, first))
}

// run runs a statement and returns its command tag.
func (e *executor) run(s *statement, args []storage.SQLValue, to sink) (tag string, err error) {
	if err := e.checkAborted(s); err != nil {
		return "", err
	}

	var memory database.Reservation
	defer memory.Release()

	if err := memory.Await(e.ctx, e.treeSize(s)); err != nil {
		return "", err
	}
	if !e.keys.concern(s) {
		return e.retry(s, args, to)
	}

	err = e.withKeys(s, func() (err error) {
		tag, err = e.retry(s, args, to)
		return err
	})
	return tag, err
}

// retry runs a statement, translating it again whenever the schema has changed in between.
func (e *executor) retry(s *statement, args []storage.SQLValue, to sink) (tag string, err error) {
	defer s.prune()

	for range attempts {
		out := &result{s: s, to: to}
		if tag, err = e.attempt(s, args, out); err == nil {
			if out.count == 0 && out.names != nil {
				err = out.begin(nil)
			}
			return tag, err
		}

		if database.StateOf(err) != database.StateStale {
			return "", e.violation(toCharOffset(err, s.Source), s, args)
		}
		e.schema = nil
	}

	return "", &storage.SQLError{State: database.StateConflict, Hint: "try again",
		Message: "other sessions keep changing the database's schema"}
}

var errStale = &storage.SQLError{State: database.StateStale}

func (e *executor) attempt(s *statement, args []storage.SQLValue, out *result) (string, error) {
	if err := e.renew(s); err != nil {
		return "", err
	}
	if s.onPath && e.outdated() {
		return "", errStale
	}
	if err := e.checkAccess(s); err != nil {
		return "", err
	}

	if s.dialect == pgsql.SQLite && e.schema.IsPostgreSQL() {
		if err := pgddl.CheckImported(e.schema, s.Text, args, e.n.server.hasLevel); err != nil {
			return "", err
		}
	}

	args, err := s.fit(args, e.Zone())
	switch d := s.definition(); {
	case err != nil && e.outdated(), s.schema.Filled(s.Tables):
		return "", errStale
	case err != nil:
		return "", err
	case s.Call != nil:
		return e.callRoutine(s, args, out)
	case d != nil && d.Verb == "DO" && d.Routine:
		return d.Verb, e.doBlock(s.tree)
	case d != nil:
		return e.migrate(s.tree, args)
	case s.Analyzes != "":
		return e.explainAnalyze(s, args, out)
	case s.System:
		if e.n.sql.Status() == database.TxIdle {
			e.tx.context.Began = time.Now().UnixMicro()
		}
		err := e.askCatalog(s.translation, args, out.Columns, out.Row)
		return "SELECT " + strconv.FormatInt(out.count, 10), err
	}
	return e.runOnDatabase(s, args, out)
}

func (e *executor) runOnDatabase(s *statement, args []storage.SQLValue, out *result) (string, error) {
	if _, copies := out.to.(*copySink); !s.prepared && !copies { // COPY FROM reads 64 bits
		out.narrow = narrowColumns(s.Columns, false)
	}
	if s.Warning != "" {
		e.n.notice("01000", s.Warning)
	}

	done, err := e.execWithFollowing(e.request(s, args), out)
	if err != nil && done.Kind.Transaction != "" && database.StateOf(err) == "25P01" {
		e.n.notice("25P01", "there is no transaction in progress")
		err = nil
	}
	if err == nil && done.Kind.Transaction == "BEGIN" {
		err = e.n.setAccess(s.Tokens(), true)
	}

	tag := s.tag(done)
	e.noteDrawn(s, tag, done)
	return tag, s.traced(err)
}

// request builds the storage request for a translated statement.
func (e *executor) request(s *statement, args []storage.SQLValue) storage.SQLStatement {
	in := storage.SQLStatement{SQL: s.SQL, Args: append(args, s.keys...), Alone: true, Continues: s.continues}
	switch {
	case !e.n.databaseIsPostgreSQL() && s.beginsWriting():
		in.Lock, in.Patience = true, e.n.timeLimit(false)
	case s.tree == nil:
	case s.tree.NoWait && e.locksAtAllLevels(): // it still waits for its tables
		in.Lock = true
		in.Locking = sqlfunc.NoWait
	case s.tree.Locks:
		in.Lock, in.Patience = true, e.n.timeLimit(s.tree.NoWait)
	}

	if s.schema != nil {
		in.Schema = &s.schema.Version
	}

	in.Appends = s.Verb == "INSERT" && e.n.sql.Status() == database.TxOpen && (!e.locksRows() || e.tx.validated) &&
		s.appends()
	return in
}

// fit converts parameters to the current types of their target columns.
func (s *statement) fit(
	args []storage.SQLValue, zone *time.Location,
) (fitted []storage.SQLValue, err error) {
	fitted = slices.Clone(args)
	for i := 0; err == nil && i < min(len(args), len(s.Params)); i++ {
		if now, described := &s.Params[i], &s.params[i]; now.Known() && (now.OID != described.OID || now.Descriptor() != described.Descriptor()) {
			fitted[i], err = types.Assign(args[i], described.In(zone), now.In(zone))
		} else if now.Sized {
			fitted[i], err = now.Fit(args[i])
		}
	}
	return fitted, err
}

// exec runs a statement that is already in SQLite's dialect.
func (e *executor) exec(in storage.SQLStatement, to storage.SQLSink) (storage.SQLOutcome, error) {
	done, _, err := e.n.sql.Run(e.ctx, e.inTransaction(in), to)
	if err != nil && e.tx.context.Autocommit && database.StateOf(err) == sqlfunc.StateNeedsBlock {
		return e.execInBlock(in, to)
	}

	if err == nil && done.Report != nil {
		err = e.adoptLocks(done.Report.Locks)
	}

	e.applyReport(done.Report)
	e.n.raiseNotices(done.Report, err)
	e.keys.note(done.Kind, err)
	err = cmp.Or(err, e.n.follow(in.SQL, done, err))
	e.history.note(in, done.Kind)
	e.temporary.written = e.temporary.written || !done.Kind.ReadOnly

	if e.procedure != nil && !done.Kind.ReadOnly {
		e.procedure.extend()
	}
	if done.Warning != "" {
		e.n.notice("01000", done.Warning)
	}

	// After a rollback, a different schema may reuse the same version number.
	ends := done.Kind.Transaction != "" || done.Kind.Savepoint == "ROLLBACK"
	if done.Kind.Needs == database.PrivilegeOwn || e.migrated && ends {
		e.schema, e.migrated = nil, e.n.sql.Status() != database.TxIdle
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

func (e *executor) do(sql string, args ...storage.SQLValue) error {
	_, err := e.exec(storage.SQLStatement{SQL: sql, Args: args}, &storage.SQLRows{})
	return err
}

// end finishes an implicit transaction: it commits if err is nil, and otherwise rolls back.
func (e *executor) end(err error) error {
	switch {
	case e.n.sql.Status() == database.TxIdle:
		return err
	case err != nil:
		return cmp.Or(err, e.do("ROLLBACK"))
	}
	return e.do("COMMIT")
}

// tag returns the statement's command tag for CommandComplete.
func (s *statement) tag(done storage.SQLOutcome) string {
	verb := s.Verb
	if s.tree != nil {
		if change, ok := s.tree.Root.(*syntax.Change); ok {
			verb = change.Verb
		}
	}

	if s.Explains {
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
		for t := range syntax.Scan(s.Text) {
			if t.Is("TABLE") || t.Is("INDEX") || t.Is("VIEW") || t.Is("TRIGGER") {
				return verb + " " + strings.ToUpper(t.Text)
			}
		}
	}
	return cmp.Or(done.Kind.Transaction, verb)
}
