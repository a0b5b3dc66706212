package database

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/mailview"
)

// Access returns a session's current privilege. It is called at the start of each transaction, so
// that a revoked grant takes effect at once.
type Access func(ctx context.Context) (Privilege, error)

// Freshness says how a session learns of the changes that other nodes have made. The zero value never waits.
type Freshness struct {
	// Before, if set, is called before a statement or a transaction reads this node's copy.
	Before func(ctx context.Context) error
	// Confirm sets [Statement.Confirm] for the statements that the leader executes.
	Confirm bool
	// BeforeWrites has Before called for those too, because a leader of release 0.7.0 ignores Confirm.
	BeforeWrites bool
}

// Session is one client's connection to a database. It is not safe for concurrent use.
type Session struct {
	db     *Database
	access Access
	// If abortOnError is set, an error aborts the transaction, as in PostgreSQL. Otherwise it
	// undoes only the statement, as in SQLite.
	abortOnError bool
	Freshness
	// Viewer, if set, lets the session's statements read the mail views.
	Viewer *mailview.Viewer
	// Account is the ID of the account whose share of the disk the session's temporary data use.
	Account int64

	// mu guards the fields below, and the transaction, against the timer that ends an idle one.
	// Exported methods hold it for a whole statement, and unexported ones rely on that.
	mu                 sync.Mutex
	tx                 *transaction
	conflictedDuration time.Duration // duration of the last transaction if it lost a conflict, otherwise 0
	lastID             int64
	caughtUp           uint64 // the last [Statement.Arrival] for which Before has succeeded
}

// NewSession returns a session.
func (d *Database) NewSession(access Access) *Session { return &Session{db: d, access: access} }

// Close ends the session, and rolls back an open transaction.
func (s *Session) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

// admit returns the session's privilege, after calling Before.
func (s *Session) admit(ctx context.Context, arrival uint64) (Privilege, error) {
	if err := s.catchUp(ctx, arrival); err != nil {
		return PrivilegeNone, err
	}
	return s.access(ctx)
}

// catchUp calls Before, unless that was done after a statement's arrival. That call has covered every
// commit that the client could know of when it sent the statement.
func (s *Session) catchUp(ctx context.Context, arrival uint64) error {
	if s.Before == nil || s.hasCaughtUp(arrival) || ctx.Value(locally{}) != nil {
		return nil
	}

	if err := s.Before(ctx); err != nil {
		return err
	}
	s.caughtUp = max(s.caughtUp, arrival)
	return nil
}

func (s *Session) hasCaughtUp(arrival uint64) bool { return arrival != 0 && arrival <= s.caughtUp }

// admitWrite is like admit for statements that the leader executes. It catches up if they need more than the
// session's privilege, which may just have been raised.
func (s *Session) admitWrite(ctx context.Context, arrival uint64, statements ...Statement) (Privilege, error) {
	privilege, err := s.access(ctx)
	lacksGrant := privilege < PrivilegeWrite || privilege < PrivilegeOwn && slices.ContainsFunc(statements, Statement.redefines)
	if err == nil && (s.BeforeWrites || lacksGrant) {
		return s.admit(ctx, arrival)
	}
	return privilege, err
}

// Run executes the first statement of in.SQL, sends its rows to sink, and returns the remaining
// text.
func (s *Session) Run(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	in.Viewer = s.Viewer.In(ctx)
	in.Account = s.Account
	in.knownVerb = verbOf(in.SQL)

	if s.tx != nil && s.tx.trial || in.Trial && in.knownVerb == "BEGIN" {
		in.keepPrivate()
	}
	if s.tx != nil {
		return s.runTallied(ctx, in, sink)
	}

	var privilege Privilege
	if in.readsLocally() {
		privilege, err = s.admit(ctx, in.Arrival)
	} else {
		privilege, err = s.admitWrite(ctx, in.Arrival)
	}
	if err != nil {
		return out, "", err
	}

	if s.db.tables != nil || !in.skipsReader(privilege) {
		writes := false
		if out, rest, writes, err = s.tryReading(ctx, in, privilege, sink); err != nil || !writes {
			return out, rest, err
		}
	}

	in.Confirm = s.Confirm && !in.readsLocally() && !s.hasCaughtUp(in.Arrival)
	in.SQL = in.SQL[:len(in.SQL)-len(rest)]
	if out.Kind.Transaction != "" || out.Kind.Savepoint != "" {
		err = s.control(in.SQL, out.Kind, privilege)
		if err == nil {
			s.tx.trial = in.Trial
			err = s.lockAtBegin(ctx, in)
		}
		return out, rest, err
	}

	out, err = s.autocommit(ctx, in, privilege, sink)
	return out, rest, err
}

// tryReading is like runReading. A write has not caught up, so if it fails, its table may just have been
// created elsewhere: it then catches up and tries again.
func (s *Session) tryReading(ctx context.Context, in Statement, privilege Privilege, sink Sink) (out Outcome, rest string, writes bool, err error) {
	out, rest, writes, err = s.runReading(ctx, in, privilege, sink)
	if err == nil || !s.Confirm || in.readsLocally() {
		return out, rest, writes, err
	}

	if err := s.catchUp(ctx, in.Arrival); err != nil {
		return out, "", false, err
	}
	return s.runReading(ctx, in, privilege, sink)
}

// runReading executes a statement on a read-only connection, or reports that it writes.
func (s *Session) runReading(ctx context.Context, in Statement, privilege Privilege, sink Sink) (out Outcome, rest string, writes bool, err error) {
	s.db.wal.awaitDrain(ctx, false)
	r, err := s.db.reader(ctx)
	if err != nil {
		return out, "", false, err
	}
	defer r.done()

	if !r.hasSchemaVersion(in.Schema) {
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

	out.Kind = st.info
	out.Text = in.SQL[:len(in.SQL)-len(rest)]
	if st.info.Transaction != "" || st.info.Savepoint != "" {
		return out, rest, true, nil
	}
	if err := st.permitted(privilege); err != nil {
		return out, "", false, err
	}
	if !st.info.ReadOnly && !st.info.Explain {
		return out, rest, true, nil
	}

	if st.info.ForeignKeys == "OFF" || st.info.restricts {
		return out, "", false, errPragmaAlone
	}
	if err := st.fill(in, privilege); err != nil {
		return out, "", false, clientError(ctx, err)
	}

	r.setLastID(s.lastID)
	text := out.Text
	out, err = s.db.runEndable(ctx, st, sink)
	out.Text = text

	var sqliteErr *sqliteError
	if errors.As(err, &sqliteErr) && sqliteErr.primary() == lib.SQLITE_READONLY {
		// A DROP … IF EXISTS whose object was created after it was prepared.
		st.info.ReadOnly = false
		out.Kind = st.info
		return out, rest, true, nil
	}
	return out, rest, false, err
}

// autocommit executes one write statement as its own transaction.
func (s *Session) autocommit(ctx context.Context, in Statement, privilege Privilege, sink Sink) (Outcome, error) {
	result, err := s.db.Do(ctx, Job{Statements: []Statement{in}, Privilege: privilege, LastID: s.lastID})
	if err != nil {
		return Outcome{Text: in.SQL}, err
	}
	if len(result.Outcomes) == 0 {
		return Outcome{Text: in.SQL}, nil
	}

	out := result.Outcomes[0]
	s.lastID = out.LastInsertID

	err = result.Rows[0].send(sink)
	if out.Kind.ReadOnly {
		return out, err
	}
	return out, RowsLost(err)
}

// Transaction executes statements as one transaction, with a limited number of retries on
// conflicts.
func (s *Session) Transaction(ctx context.Context, statements []Statement) (JobResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.tx != nil {
		return JobResult{}, fail(StateInTransaction, "", "a transaction is open")
	}

	privilege, err := s.admitWrite(ctx, 0, statements...)
	if err != nil {
		return JobResult{}, err
	}
	if s.db.tables != nil {
		return s.runAllOnViews(ctx, statements, privilege)
	}

	return s.db.Do(ctx, Job{Statements: s.submitted(ctx, statements), Privilege: privilege, LastID: s.lastID})
}

// Each executes statements in order, each as its own transaction. It is faster than calling Run for
// each, because they share log entries.
func (s *Session) Each(ctx context.Context, statements []Statement) ([]JobResult, []error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	errs := make([]error, len(statements))
	privilege, err := s.admitWrite(ctx, 0, statements...)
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
			results[i], errs[i] = s.runAllOnViews(ctx, statements[i:i+1], privilege)
		}
		return results, errs
	}

	statements = s.submitted(ctx, statements)
	jobs := make([]Job, len(statements))
	for i := range statements {
		jobs[i] = Job{Statements: statements[i : i+1 : i+1], Privilege: privilege, LastID: s.lastID}
	}
	return s.db.Each(ctx, jobs)
}

func (r *Rows) send(sink Sink) error {
	if r.Names != nil {
		if err := sink.Columns(r.Names); err != nil {
			return err
		}
	}

	for _, row := range r.Data {
		if err := sink.Row(row); err != nil {
			return err
		}
	}
	return r.surplus.send(sink, math.MaxInt64)
}
