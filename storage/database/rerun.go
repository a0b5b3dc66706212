package database

import (
	"context"
	"encoding/binary"
	"math"
	"time"

	"github.com/cespare/xxhash/v2"
	lib "modernc.org/sqlite/lib"
)

// An explicit transaction runs on the version at its first statement. If the database has changed
// by its COMMIT, the transaction is executed again as a [Job]. It commits if every statement
// returns the result that the client has seen, which is equivalent to having run at that moment. So
// only transactions that depend on the other changes conflict.

// Limits on what is recorded for executing a transaction again. A larger one conflicts with any
// concurrent change.
const (
	rerunStatements = 1000
	rerunBytes      = 1 << 20 // of statement texts and parameters
	// rerunTime limits the total time of its statements, because other writers wait during the
	// rerun.
	rerunTime = time.Second
)

// rerun records the statements and results of a transaction.
type rerun struct {
	statements []Statement
	answers    []uint64
	savepoints []savepoint
	size       int64
	took       time.Duration
	abandoned  bool // the transaction cannot be executed again
}

// savepoint is a SAVEPOINT or RELEASE statement. It changes no data, so it is replayed only for a
// transaction that continues after the rerun.
type savepoint struct {
	before int // index of the statement that it precedes
	sql    string
}

// mark records a savepoint statement.
func (r *rerun) mark(sql string) {
	r.savepoints = append(r.savepoints, savepoint{len(r.statements), sql})
	if r.size += int64(len(sql)); r.size > rerunBytes {
		r.giveUp()
	}
}

// add records a statement and the digest of its result.
func (r *rerun) add(in Statement, out Outcome, seen *answer, took time.Duration) {
	if r.abandoned {
		return
	}
	r.took += took
	r.size += int64(len(out.Text)) + sizeOf(in.Args)
	for _, v := range in.Named {
		r.size += sizeOf([]Value{v})
	}
	if len(r.statements) >= rerunStatements || r.size > rerunBytes || r.took > rerunTime {
		r.giveUp()
		return
	}
	in.SQL = out.Text
	in.MaxChange = 0
	r.statements = append(r.statements, in.clone())
	r.answers = append(r.answers, seen.sum(out))
}

// giveUp discards the record, so the transaction conflicts with any concurrent change.
func (r *rerun) giveUp() { *r = rerun{abandoned: true} }

// kept copies a parameter whose bytes the caller may reuse.
func kept(v Value) Value {
	if b, ok := v.([]byte); ok {
		return append([]byte{}, b...)
	}
	return v
}

// tryLock takes the turn for a COMMIT. It fails if another writer has it or is known to have
// committed since the transaction began. The commit would then conflict, so the transaction is
// rerun at once and shares a log entry with the other writers.
func (t *transaction) tryLock(ctx context.Context) (release func(), err error) {
	d, release := t.w.d, func() {}
	switch {
	case !t.w.writing():
		return release, nil
	case d.newest.Load() > t.w.snap.version && !t.rerun.abandoned:
		return nil, ErrVersion
	case t.w.locksRows():
		return release, t.excludeOthers(ctx)
	case t.rerun.abandoned || t.unlock != nil:
		return release, nil
	case !d.writer.turn.TryAcquire(nil):
		return nil, ErrVersion
	case !d.writer.isQuiet():
		d.writer.leave()
		return nil, ErrVersion
	}
	return d.writer.leave, nil
}

// writing reports whether the open transaction has changed anything.
func (c *conn) writing() bool {
	return lib.Xsqlite3_txn_state(c.tls, c.db, 0) == lib.SQLITE_TXN_WRITE
}

// commitByRerun executes the transaction again on the current version.
func (s *Session) commitByRerun(ctx context.Context, t *transaction) error {
	if t.rerun.abandoned {
		return errSerialization
	}
	result, err := s.db.Do(ctx, Job{Statements: t.rerun.statements, Answers: t.rerun.answers, Privilege: t.may, LastID: t.lastID})
	if err != nil {
		return err
	}
	for _, out := range result.Outcomes {
		if !out.Kind.ReadOnly {
			s.lastID = out.LastInsertID
		}
	}
	return nil
}

// sameAnswer executes statement i of a job, and fails if its result differs from the recorded one.
func (w *workspace) sameAnswer(ctx context.Context, j *Job, i int) (Outcome, error) {
	seen := newAnswer(nil)
	out, err := w.statement(ctx, j.Statements[i], j.Privilege, seen)
	if err != nil || i >= len(j.Answers) || seen.sum(out) != j.Answers[i] {
		return out, errSerialization
	}
	return out, nil
}

// answer is a sink that computes a digest of a statement's result.
type answer struct {
	to     Sink // nil if the rows are not needed
	digest xxhash.Digest
	number [9]byte
}

func newAnswer(to Sink) *answer {
	a := &answer{to: to}
	a.digest.Reset()
	return a
}

// Columns implements [Sink].
func (a *answer) Columns(columns []Column) error {
	for _, c := range columns {
		a.text('n', c.Name)
		a.text('d', c.Declared)
	}
	if a.to == nil {
		return nil
	}
	return a.to.Columns(columns)
}

// Row implements [Sink].
func (a *answer) Row(row []Value) error {
	for _, v := range row {
		switch v := v.(type) {
		case nil:
			a.put('0', 0)
		case int64:
			a.put('i', uint64(v))
		case float64:
			a.put('f', math.Float64bits(v))
		case string:
			a.text('s', v)
		case []byte:
			a.put('b', uint64(len(v)))
			a.digest.Write(v)
		}
	}
	if a.to == nil {
		return nil
	}
	return a.to.Row(row)
}

func (a *answer) put(kind byte, n uint64) {
	a.number[0] = kind
	binary.BigEndian.PutUint64(a.number[1:], n)
	a.digest.Write(a.number[:])
}

func (a *answer) text(kind byte, s string) {
	a.put(kind, uint64(len(s)))
	a.digest.WriteString(s)
}

// sum returns the digest of the rows and of the number of changed rows.
func (a *answer) sum(out Outcome) uint64 {
	a.put('c', uint64(out.Changed))
	if out.Tally != nil {
		a.put('t', out.Tally.Digest())
	}
	return a.digest.Sum64()
}
