package database

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"trivet/internal/pgsql/mailview"

	lib "modernc.org/sqlite/lib"
)

// Access returns a session's current privilege. It is called at the start of each transaction, so
// that a revoked grant takes effect at once.
type Access func(ctx context.Context) (Privilege, error)

// Session is one client's connection to a database. It is not safe for concurrent use.
type Session struct {
	db     *Database
	access Access
	// If abortOnError is set, an error aborts the transaction, as in PostgreSQL. Otherwise it
	// undoes only the statement, as in SQLite.
	abortOnError bool
	// Before, if set, is called before a transaction first reads, and can wait for changes from
	// other nodes.
	Before func(ctx context.Context) error
	// Viewer, if set, lets the session's statements read the mail views.
	Viewer *mailview.Viewer

	mu     sync.Mutex // against the timer that ends an idle transaction
	tx     *transaction
	lost   time.Duration // duration of the last transaction if it lost a conflict, otherwise 0
	lastID int64
}

// transaction is an explicit transaction, begun by the client.
type transaction struct {
	started, readCommitted bool        // the first statement has run, and has set the isolation level
	shared                 *stepClient // its part on the writer, or nil
	w                      *workspace  // of a serializable one; nil until it is needed
	begun                  time.Time   // time of the first statement
	may                    Privilege
	until                  time.Time
	wrote                  time.Time // the end of its last write, or else BEGIN
	changes                int64
	lastID                 int64 // the session's, at the start
	rerun                  rerun
	idle                   *time.Timer
	unlock                 func() // releases the write lock; nil if it is not held
	failed                 bool
	ended                  *Error // why the server has rolled it back, or nil
}

// NewSession returns a session.
func (d *Database) NewSession(access Access) *Session { return &Session{db: d, access: access} }

// TxStatus is the transaction status of a session.
type TxStatus byte

// The values are those of PostgreSQL's ReadyForQuery message.
const (
	TxIdle   TxStatus = 'I'
	TxOpen   TxStatus = 'T'
	TxFailed TxStatus = 'E'
)

// Status returns the session's transaction status.
func (s *Session) Status() TxStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.tx == nil:
		return TxIdle
	case s.tx.failed || s.tx.ended != nil:
		return TxFailed
	}
	return TxOpen
}

// Close ends the session, and rolls back an open transaction.
func (s *Session) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

// end rolls back the transaction. The caller holds mu.
func (s *Session) end() {
	if s.tx == nil {
		return
	}
	s.tx.release()
	s.tx = nil
}

// release rolls back and releases the transaction's resources.
func (t *transaction) release() {
	if t.idle != nil {
		t.idle.Stop()
	}
	t.shared.close()
	if t.shared = nil; t.unlock != nil {
		defer t.unlock()
		t.unlock = nil
	}
	if t.w == nil {
		return
	}
	engine := t.w.d.engine
	t.w.abandon()
	t.w = nil
	<-engine.transactions
}

// abandon rolls back the workspace's transaction and releases the workspace.
func (w *workspace) abandon() {
	if w.inTransaction() && w.execInternal("ROLLBACK") != nil {
		w.tainted = true
	}
	w.done()
}

// Description describes a prepared statement.
type Description struct {
	Kind       StatementKind
	Parameters int // numbered ones
	Named      []string
	Columns    []Column
	Empty      bool   // the text has no statement
	Rest       string // the text after the statement
	Schema     int64  // the schema_version for which the description is valid
}

// Describe prepares the first statement of sql without running it.
func (s *Session) Describe(ctx context.Context, sql string) (d Description, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.lockingClient(); c != nil && c.redefined {
		r, err := c.run(ctx, stepDescribe, Statement{SQL: sql}, &Rows{})
		if s.checkOpen(err); err != nil {
			return d, err
		}
		return *r.Description, nil
	}
	err = s.borrow(ctx, func(c *conn) error { return c.describe(ctx, sql, &d) })
	return d, err
}

func (c *conn) describe(ctx context.Context, sql string, d *Description) error {
	c.forget(sql) // a cached statement may have outdated columns
	if err := c.refreshSchema(); err != nil {
		return clientError(ctx, err)
	}
	st, rest, kept, err := c.clientStatement(sql)
	if err != nil {
		return clientError(ctx, err)
	}
	d.Rest, d.Schema = rest, c.schemaVersion()
	if d.Empty = st == nil; d.Empty {
		return nil
	}
	defer st.free(kept)
	d.Kind, d.Columns = st.info, st.describe()
	d.Parameters, d.Named = st.parameters()
	return nil
}

// lockingClient returns the handle of a READ COMMITTED transaction that has written, or nil.
func (s *Session) lockingClient() *stepClient {
	if s.tx == nil || !s.tx.readCommitted {
		return nil
	}
	return s.tx.shared
}

// checkOpen aborts the transaction if a step that failed with err has ended it on the writer.
func (s *Session) checkOpen(err error) {
	if c := s.lockingClient(); c != nil && !c.open {
		s.abort(cmp.Or(err, error(errWriterLost)))
	}
}

// SetAbortOnError makes any error abort the transaction, as in PostgreSQL.
func (s *Session) SetAbortOnError() { s.abortOnError = true }

// Fail marks the open transaction as aborted, if SetAbortOnError was called.
func (s *Session) Fail() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tx != nil && s.abortOnError {
		s.tx.failed = true
	}
}

// peekTime is the time limit of Peek.
const peekTime = 50 * time.Millisecond

// errEnough ends a statement after its first row.
var errEnough = errors.New("enough")

// firstRow is a sink for one row.
type firstRow struct{ row []Value }

func (f *firstRow) Columns([]Column) error { return nil }
func (f *firstRow) Row(row []Value) error {
	f.row = append([]Value{}, row...)
	return errEnough
}

// Peek returns the first row of a read statement, or nil if there is none or the statement fails.
func (s *Session) Peek(ctx context.Context, sql string, args []Value) []Value {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, cancel := s.db.withTimeout(ctx, peekTime)
	defer cancel()
	var first firstRow
	// An error only means that there is no row to return.
	_ = s.borrow(ctx, func(c *conn) error {
		return c.read(ctx, Statement{SQL: sql, Args: args, Viewer: s.Viewer.In(ctx)}, &first)
	})
	return first.row
}

// read executes a statement if it is read-only, and otherwise does nothing.
func (c *conn) read(ctx context.Context, in Statement, sink Sink) error {
	st, _, kept, err := c.clientStatement(in.SQL)
	if err != nil || st == nil {
		return err
	}
	defer st.free(kept)
	if !st.info.ReadOnly || st.info.Transaction != "" || st.info.Savepoint != "" {
		return nil
	}
	if err := st.fill(in, PrivilegeRead); err != nil {
		return err
	}
	_, err = st.run(ctx, sink, 0)
	return err
}

// admit returns the session's privilege, after calling Before.
func (s *Session) admit(ctx context.Context) (Privilege, error) {
	may, err := s.access(ctx)
	if err == nil && s.Before != nil {
		err = s.Before(ctx)
	}
	return may, err
}

// borrow calls f with the transaction's connection, or else a read-only one.
func (s *Session) borrow(ctx context.Context, f func(*conn) error) error {
	if s.tx != nil && s.tx.w != nil {
		return f(s.tx.w.conn)
	}
	r, err := s.db.reader(ctx)
	if err != nil {
		return err
	}
	defer r.done()
	return f(r.conn)
}

// Run executes the first statement of in.SQL, sends its rows to sink, and returns the remaining
// text.
func (s *Session) Run(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in.Viewer = s.Viewer.In(ctx)
	in.knownVerb = verbOf(in.SQL)
	if s.tx != nil {
		return s.runTallied(ctx, in, sink)
	}
	admit := s.admit
	if !in.readsLocally() {
		admit = s.access
	}
	may, err := admit(ctx)
	if err != nil {
		return out, "", err
	}
	writes := false
	out, rest, writes, err = s.runReading(ctx, in, may, sink)
	if err != nil || !writes {
		return out, rest, err
	}
	in.SQL = in.SQL[:len(in.SQL)-len(rest)]
	if out.Kind.Transaction != "" || out.Kind.Savepoint != "" {
		err = s.control(ctx, in.SQL, out.Kind, may)
		return out, rest, err
	}
	out, err = s.autocommit(ctx, in, may, sink)
	return out, rest, err
}

// runReading executes a statement on a read-only connection, or reports that it writes.
func (s *Session) runReading(ctx context.Context, in Statement, may Privilege, sink Sink) (out Outcome, rest string, writes bool, err error) {
	r, err := s.db.reader(ctx)
	if err != nil {
		return out, "", false, err
	}
	defer r.done()
	if !r.knows(in.Schema) {
		if err := r.checkSchema(in.Schema); err != nil {
			return out, "", false, clientError(ctx, err)
		}
	}
	st, rest, kept, err := r.clientStatement(in.SQL)
	if err != nil {
		return out, "", false, clientError(ctx, cmp.Or(r.checkSchema(in.Schema), err))
	}
	if st == nil {
		return out, rest, false, nil
	}
	defer st.free(kept)
	if in.Alone && verbOf(rest) != "" {
		return out, "", false, errSeveral
	}
	out.Kind, out.Text = st.info, in.SQL[:len(in.SQL)-len(rest)]
	if st.info.Transaction != "" || st.info.Savepoint != "" {
		return out, rest, true, nil
	}
	if err := st.permitted(may); err != nil {
		return out, "", false, err
	}
	if !st.info.ReadOnly && !st.info.Explain {
		return out, rest, true, nil
	}
	if st.info.ForeignKeys == "OFF" || st.info.restricts {
		return out, "", false, errPragmaAlone
	}
	if err := st.fill(in, may); err != nil {
		return out, "", false, clientError(ctx, err)
	}
	ctx, cancel := s.db.withTimeout(ctx, s.db.engine.Limits.ReadTime)
	defer cancel()
	r.setLastID(s.lastID)
	text := out.Text
	out, err = st.run(ctx, sink, s.db.engine.Limits.ResultBytes)
	out.Text = text
	var said *sqliteError
	if errors.As(err, &said) && said.primary() == lib.SQLITE_READONLY {
		// A DROP … IF EXISTS whose object was created after it was prepared.
		st.info.ReadOnly = false
		out.Kind = st.info
		return out, rest, true, nil
	}
	return out, rest, false, err
}

// autocommit executes one write statement as its own transaction.
func (s *Session) autocommit(ctx context.Context, in Statement, may Privilege, sink Sink) (Outcome, error) {
	result, err := s.db.Do(ctx, Job{Statements: []Statement{in}, Privilege: may, LastID: s.lastID})
	if err != nil {
		return Outcome{Text: in.SQL}, err
	}
	if len(result.Outcomes) == 0 {
		return Outcome{Text: in.SQL}, nil
	}
	out := result.Outcomes[0]
	s.lastID = out.LastInsertID
	return out, result.Rows[0].send(sink)
}

// Transaction executes statements as one transaction, with a limited number of retries on
// conflicts.
func (s *Session) Transaction(ctx context.Context, statements []Statement) (JobResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tx != nil {
		return JobResult{}, fail(StateInTransaction, "", "a transaction is open")
	}
	may, err := s.access(ctx)
	if err != nil {
		return JobResult{}, err
	}
	if s.db.tables != nil {
		return s.runAllOnViews(ctx, statements, may)
	}
	return s.db.Do(ctx, Job{Statements: s.withViewer(ctx, statements), Privilege: may, LastID: s.lastID})
}

// Each executes statements in order, each as its own transaction. It is faster than calling Run for
// each, because they share log entries.
func (s *Session) Each(ctx context.Context, statements []Statement) ([]JobResult, []error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	errs := make([]error, len(statements))
	may, err := s.access(ctx)
	if s.tx != nil {
		err = fail(StateInTransaction, "", "a transaction is open")
	}
	if err != nil {
		for i := range errs {
			errs[i] = err
		}
		return make([]JobResult, len(statements)), errs
	}
	if s.db.tables != nil {
		results := make([]JobResult, len(statements))
		for i := range statements {
			results[i], errs[i] = s.runAllOnViews(ctx, statements[i:i+1], may)
		}
		return results, errs
	}
	jobs := make([]Job, len(statements))
	for i := range statements {
		jobs[i] = Job{Statements: s.withViewer(ctx, statements[i:i+1]), Privilege: may, LastID: s.lastID}
	}
	return s.db.Each(ctx, jobs)
}

func (r *Rows) send(sink Sink) error {
	if r.Names == nil {
		return nil
	}
	if err := sink.Columns(r.Names); err != nil {
		return err
	}
	for _, row := range r.Data {
		if err := sink.Row(row); err != nil {
			return err
		}
	}
	return nil
}

// control executes a transaction control statement while no transaction is open.
func (s *Session) control(ctx context.Context, sql string, kind StatementKind, may Privilege) error {
	switch {
	case kind.Transaction == "BEGIN":
		s.tx = &transaction{may: may, wrote: time.Now(), until: time.Now().Add(s.db.engine.Limits.TransactionTime)}
		s.startIdleTimer()
		return nil
	case kind.Savepoint != "":
		return fail(StateNoTransaction, "BEGIN one first", "%s can only be used in a transaction", verbOf(sql))
	}
	return fail(StateNoTransaction, "", "there is no transaction in progress")
}

// startIdleTimer limits the time until the transaction's next statement.
func (s *Session) startIdleTimer() {
	t := s.tx
	left := min(s.db.engine.Limits.IdleTime, time.Until(t.until))
	if s.db.engine.given.TransactionTime == 0 {
		left = min(left, DefaultTransactionTime-time.Since(t.wrote))
	}
	t.idle = time.AfterFunc(left, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.tx == t && t.ended == nil {
			t.release()
			t.ended = fail(StateIdle, "retry the transaction, and commit it sooner", "the transaction was left open for too long")
		}
	})
}

// runInside executes a statement in an explicit transaction.
func (s *Session) runInside(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	t := s.tx
	t.idle.Stop()
	if t.failed || t.ended != nil {
		return s.runAborted(in)
	}
	if !t.started {
		t.started, t.readCommitted = true, in.ReadCommitted
	}
	switch {
	case s.db.tables != nil:
		out, rest, err = s.runOnViews(ctx, in, sink)
	case t.readCommitted:
		out, rest, err = s.runCommitted(ctx, in, sink)
		s.checkOpen(err)
	default:
		out, rest, err = s.runSerializable(ctx, in, sink)
	}
	if err != nil && s.tx == t && t.ended == nil && StateOf(err) != StateStale {
		s.afterError(err)
	}
	if !out.Kind.ReadOnly {
		t.wrote = time.Now()
	}
	if s.tx == t && t.ended == nil {
		s.startIdleTimer()
	}
	return out, rest, err
}

// runSerializable executes a statement of a serializable transaction.
func (s *Session) runSerializable(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	t := s.tx
	if t.w == nil {
		if out, done, err := s.runAppending(ctx, in, sink); done {
			return out, "", err
		}
		t.shared.close()
		t.shared = nil
	}
	if in.Lock && t.unlock == nil && t.may >= PrivilegeWrite {
		if err = s.lockForUpdate(ctx, in.Patience); err == errLocked {
			return out, "", err
		}
	}
	if err == nil && t.w == nil {
		if err = s.enter(ctx); err == nil {
			err = s.appendAgain(ctx)
		}
	}
	if err == nil {
		if out, rest, err = s.statement(ctx, in, sink); err != nil || s.tx != t {
			return out, rest, err
		}
		err = t.check()
	}
	if err != nil {
		s.abort(err)
	}
	return out, rest, err
}

// enter acquires a workspace for the transaction's first statement.
func (s *Session) enter(ctx context.Context) error {
	if s.Before != nil {
		if err := s.Before(ctx); err != nil {
			return err
		}
	}
	select {
	case s.db.engine.transactions <- struct{}{}:
	default:
		return fail("53300", "try again later", "too many transactions are open on this node")
	}
	if s.lost > 0 && s.tx.unlock == nil {
		s.tx.unlock, _ = s.db.hold(ctx, s.lost)
	}
	s.tx.begun = time.Now()
	w, err := s.db.workspace()
	if err != nil {
		<-s.db.engine.transactions
		return err
	}
	s.tx.w = w
	if err := w.rebase(); err != nil {
		return clientError(ctx, err)
	}
	if err := w.execInternal("BEGIN"); err != nil {
		return clientError(ctx, err)
	}
	if s.tx.changes = w.changes(); len(s.tx.rerun.statements) == 0 {
		s.tx.lastID = s.lastID
	}
	w.setLastID(s.lastID)
	return nil
}

func (t *transaction) check() error {
	if most := t.w.d.engine.Limits.RowsChanged; t.w.changes()-t.changes > most {
		return tooManyRows(most)
	}
	return nil
}

// afterError updates the transaction's status after a failed statement.
func (s *Session) afterError(err error) {
	t := s.tx
	t.rerun.giveUp()
	if t.w != nil && (!t.w.inTransaction() || t.w.over.Err() != nil) { // SQLite has rolled it back
		s.abort(err)
		return
	}
	t.failed = s.abortOnError
}

// abort rolls the transaction back. The session stays in a failed transaction until the client ends
// it.
func (s *Session) abort(err error) {
	s.tx.release()
	s.tx.ended = fail(StateAborted, "ROLLBACK and begin it again", "the transaction was rolled back: %v", err)
}

// runAborted handles a statement in a failed transaction.
func (s *Session) runAborted(in Statement) (out Outcome, rest string, err error) {
	t := s.tx
	word := in.verb()
	out.Text = in.SQL
	_, following := cutStatement(in.SQL)
	switch partial := word == "ROLLBACK" && in.ending() == ""; {
	case partial && t.ended == nil:
		t.failed = false
		return s.runInside(context.Background(), in, &Rows{})
	case partial: // the work before the savepoint is lost too
	case in.Alone && verbOf(following) != "":
	case word == "ROLLBACK", word == "COMMIT", word == "END":
		out.Kind.Transaction = "ROLLBACK"
		ended := t.ended
		s.end()
		// PostgreSQL's clients learn from the tag that their COMMIT was a ROLLBACK.
		if ended != nil && (ended.State == StateIdle || word != "ROLLBACK" && !s.abortOnError) {
			return out, "", ended
		}
		return out, "", nil
	case word == "":
		return out, "", nil
	}
	if t.ended != nil {
		return out, "", t.ended
	}
	return out, "", fail(StateAborted, "ROLLBACK and begin it again", "current transaction is aborted, commands ignored until end of transaction block")
}

// statement executes one statement on the transaction's overlay.
func (s *Session) statement(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	w := s.tx.w
	undo, err := w.ready(in, s.tx.may)
	if err != nil {
		return out, "", clientError(ctx, w.explain(err))
	}
	defer undo()
	st, rest, kept, err := w.clientStatement(in.SQL)
	if err != nil {
		return out, "", clientError(ctx, w.explain(err))
	}
	if st == nil {
		return out, rest, nil
	}
	if in.Alone && verbOf(rest) != "" {
		st.free(kept)
		return out, "", errSeveral
	}
	out.Kind, out.Text = st.info, in.SQL[:len(in.SQL)-len(rest)]
	if st.info.Transaction != "" {
		st.free(kept)
		err := s.finish(ctx, st.info.Transaction)
		return out, rest, err
	}
	defer st.free(kept)
	if err := st.permitted(s.tx.may); err != nil {
		return out, "", err
	}
	if err := st.fill(in, s.tx.may); err != nil {
		return out, "", clientError(ctx, err)
	}
	ctx, cancel := s.db.withTimeout(w.withStatementTime(ctx), time.Until(s.tx.until))
	defer cancel()
	text, seen, began := out.Text, newAnswer(sink), time.Now()
	out, err = w.executeTallied(ctx, in, st, seen, s.db.engine.Limits.ResultBytes)
	out.Text = text
	if err == nil && !st.info.ReadOnly {
		s.lastID = lib.Xsqlite3_last_insert_rowid(w.tls, w.db)
	}
	switch st.info.Savepoint {
	case "":
		s.tx.rerun.add(in, out, seen, time.Since(began))
	case "ROLLBACK":
		s.tx.rerun.giveUp()
	default:
		s.tx.rerun.mark(text)
	}
	return out, rest, clientError(ctx, w.explain(causeOf(err)))
}

// finish handles BEGIN, COMMIT or ROLLBACK within a transaction. A COMMIT returns once its effect
// is applied on this node.
func (s *Session) finish(ctx context.Context, how string) error {
	switch how {
	case "BEGIN":
		return fail(StateInTransaction, "", "there is already a transaction in progress")
	case "ROLLBACK":
		s.end()
		return nil
	}
	t, took := s.tx, time.Since(s.tx.begun)
	err := t.commit(ctx)
	s.end() // release the write lock before a rerun
	if errors.Is(err, ErrVersion) {
		err = s.commitByRerun(context.WithoutCancel(ctx), t)
	}
	s.lost = 0
	if StateOf(err) == StateConflict && !t.readCommitted {
		s.lost = took
	}
	return err
}

var errSerialization = fail(StateConflict, "begin the transaction again", "could not serialize access: another transaction changed the database first")

// commit replicates the transaction's changes. It returns [ErrVersion] if another writer has
// committed first or is about to.
func (t *transaction) commit(ctx context.Context) error {
	switch {
	case t.shared != nil:
		return t.commitShared(ctx)
	case t.w == nil:
		return nil
	}
	release, err := t.tryLock(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := t.w.commit(ctx); err != nil {
		return err
	}
	return t.w.replicate(context.WithoutCancel(ctx))
}
