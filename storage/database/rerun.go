package database

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/cespare/xxhash/v2"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/sqlfunc"
)

// A private transaction runs on the version at its first statement. If the database has changed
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
	reports    []uint64
	drawing    []Outcome // of the statements that have drawn from sequences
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
func (r *rerun) add(in Statement, out Outcome, seen *resultDigest, took time.Duration) {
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

	if out.Report != nil && out.Report.Drawn != nil {
		r.drawing = append(r.drawing, out)
	}

	in.SQL = out.Text
	in.MaxChange = 0
	r.statements = append(r.statements, in.clone())
	r.answers = append(r.answers, seen.sum(out))
	r.reports = append(r.reports, reportDigest(out.Report))
}

// correctInsertIDs sets each [Statement.FinalInsertID] from the outcomes of a new execution.
func (r *rerun) correctInsertIDs(outcomes []Outcome) {
	for i, out := range outcomes {
		id := r.statements[i].FinalInsertID
		if id != nil && !out.Kind.ReadOnly {
			*id = out.LastInsertID
		}
	}
}

// giveUp discards the record, so the transaction conflicts with any concurrent change.
func (r *rerun) giveUp() { *r = rerun{abandoned: true} }

// cloneValue copies a parameter whose bytes the caller may reuse.
func cloneValue(v Value) Value {
	if b, ok := v.([]byte); ok {
		return append([]byte{}, b...)
	}
	return v
}

// tryLock takes the turn for a COMMIT. It fails if another writer has it or is known to have
// committed since the transaction began. The commit would then conflict, so the transaction is
// rerun at once and shares a log entry with the other writers.
func (t *transaction) tryLock(ctx context.Context) (release func(), err error) {
	d := t.w.d
	release = func() {}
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
		d.writer.releaseTurn()
		return nil, ErrVersion
	}
	return d.writer.releaseTurn, nil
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
	result, err := s.db.Do(ctx, t.asJob())
	if err != nil {
		return err
	}

	t.redrawn = drawnBy(result.Outcomes)
	t.rerun.correctInsertIDs(result.Outcomes)
	for _, out := range result.Outcomes {
		if !out.Kind.ReadOnly {
			s.lastID = out.LastInsertID
		}
	}
	return nil
}

func (t *transaction) asJob() Job {
	r := &t.rerun
	return Job{Statements: r.statements, Answers: r.answers, Reports: r.reports, Privilege: t.privilege, LastID: t.lastID}
}

// drawnBy returns the last value that statements have drawn from each sequence.
func drawnBy(outcomes []Outcome) map[int64]int64 {
	drawn := map[int64]int64{}
	for _, out := range outcomes {
		if out.Report != nil {
			maps.Copy(drawn, out.Report.Drawn)
		}
	}
	return drawn
}

// rerunStatement executes the statement of a job that follows the earlier ones, and fails if its result differs
// from the recorded one. Its currval and lastval return what those have drawn this time.
func (w *workspace) rerunStatement(ctx context.Context, j *Job, earlier []Outcome) (Outcome, error) {
	i := len(earlier)
	in := j.Statements[i]
	if in.Context != nil && in.Context.Drawn != nil {
		in.Context = in.Context.Clone()
		maps.Copy(in.Context.Drawn, drawnBy(earlier))
	}

	seen := newResultDigest(nil)
	out, err := w.statement(ctx, in, j.Privilege, seen)
	otherReport := i < len(j.Reports) && reportDigest(out.Report) != j.Reports[i]
	if err != nil || i >= len(j.Answers) || seen.sum(out) != j.Answers[i] || otherReport {
		return out, errSerialization
	}
	return out, nil
}

// reportRedrawn tells the session of the values that a rerun at COMMIT has drawn.
func (t *transaction) reportRedrawn(out *Outcome) {
	if len(t.redrawn) > 0 {
		out.Report = &sqlfunc.Report{Drawn: t.redrawn}
	}
}

// resultDigest is a sink that computes a digest of a statement's result.
type resultDigest struct {
	to     Sink // nil if the rows are not needed
	digest xxhash.Digest
	number [9]byte
}

func newResultDigest(to Sink) *resultDigest {
	d := &resultDigest{to: to}
	d.digest.Reset()
	return d
}

// Columns implements [Sink].
func (d *resultDigest) Columns(columns []Column) error {
	for _, c := range columns {
		d.text('n', c.Name)
		d.text('d', c.Declared)
	}

	if d.to == nil {
		return nil
	}
	return d.to.Columns(columns)
}

// Row implements [Sink].
func (d *resultDigest) Row(row []Value) error {
	for _, v := range row {
		d.value(v)
	}

	if d.to == nil {
		return nil
	}
	return d.to.Row(row)
}

func (d *resultDigest) value(v Value) {
	switch v := v.(type) {
	case nil:
		d.put('0', 0)
	case int64:
		d.put('i', uint64(v))
	case float64:
		d.put('f', math.Float64bits(v))
	case string:
		d.text('s', v)
	case []byte:
		d.put('b', uint64(len(v)))
		d.digest.Write(v)
	}
}

func (d *resultDigest) put(kind byte, n uint64) {
	d.number[0] = kind
	binary.BigEndian.PutUint64(d.number[1:], n)
	d.digest.Write(d.number[:])
}

func (d *resultDigest) text(kind byte, s string) {
	d.put(kind, uint64(len(s)))
	d.digest.WriteString(s)
}

// sum returns the digest of the rows and of the number of changed rows. Neighbouring releases must agree on it.
func (d *resultDigest) sum(out Outcome) uint64 {
	d.put('c', uint64(out.Changed))
	if out.Tally != nil {
		d.put('t', out.Tally.Digest())
	}
	return d.digest.Sum64()
}

// reportDigest returns the digest of a statement's notices and changed settings. r may be nil.
func reportDigest(r *sqlfunc.Report) uint64 {
	if r == nil || len(r.Notices)+len(r.Settings) == 0 {
		return 0
	}
	return xxhash.Sum64String(fmt.Sprint(r.Notices, r.Settings))
}
