package database

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	mathrand "math/rand/v2"
	"strings"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/pgsql/sqltree"
	"trivet/internal/storage/sqliteos"
)

// observation records an execution of a statement, with all that a trial needs to reproduce it.
type observation struct {
	in        Statement
	privilege Privilege
	lastID    int64
	savepoint bool // it is SAVEPOINT, RELEASE or ROLLBACK TO
	undoable  bool // it follows a savepoint
	number    int  // among the statements of its [readLog], from 1
	inputs

	tables    map[string]bool // that it may have read, by their folded names
	locked    map[string]bool // those that count as read once it is undone
	digest    uint64          // of its result and its changes, or of its error
	onlyReads bool
	nested    bool // its functions have run further statements
	took      time.Duration
}

// inputs holds what a statement has got from outside the tables.
type inputs struct {
	seed     [32]byte          // of its random values
	counters []sqlfunc.Counter // as it has read them
	times    []Value           // from clock_timestamp
	busy     map[rowLock]bool  // the locks that it has found taken, and not waited for
	size     int64             // of the whole observation, in bytes
}

// The approximate memory of an observation without its statement, and of each input.
const (
	observationBytes = 512
	inputBytes       = 48
)

func newObservation(j *Job) *observation {
	o := &observation{in: j.Statements[0], privilege: j.Privilege, lastID: j.LastID}
	o.size = observationBytes + int64(len(o.in.SQL)) + sizeOf(o.in.Args)
	rand.Read(o.seed[:])
	return o
}

// observer follows the running statement of a connection. It records the inputs, or supplies them in a trial.
// Its methods accept a nil observer.
type observer struct {
	inputs
	trial   bool
	random  *mathrand.ChaCha8
	roots   map[int64]bool // of the B-trees that were read
	locked  map[int64]bool // those that count as read after an undo; nil if no undo is possible
	changes uint64         // the sum of the digests of the changed rows
	queries int            // the statement itself, and those of its functions
}

// observe executes a statement and completes its observation.
func (w *workspace) observe(ctx context.Context, o *observation, sink Sink) (Outcome, error) {
	began := time.Now()
	v := &observer{inputs: o.inputs, roots: map[int64]bool{}}
	if o.undoable {
		v.locked = map[int64]bool{}
	}
	out, digest, err := w.runObserved(ctx, o, v, sink)

	o.inputs = v.inputs
	o.digest = digest
	o.onlyReads = out.Kind.ReadOnly
	o.nested = v.queries > 1
	o.took = time.Since(began)

	if err != nil { // it is undone at once
		maps.Copy(v.roots, v.locked)
	}
	tables, lookupErr := w.tablesAt(v.roots)
	o.tables = tables
	if lookupErr == nil && o.undoable {
		o.locked, lookupErr = w.tablesAt(v.locked)
	}
	return out, cmp.Or(err, lookupErr)
}

// reproduces tries a statement, and reports whether it does the same as when it was observed.
func (w *workspace) reproduces(ctx context.Context, o *observation) bool {
	if o.savepoint {
		return w.Query(o.in.SQL, nil) == nil
	}

	defer w.rows.Forget()
	w.setLastID(o.lastID)
	_, digest, _ := w.runObserved(ctx, o, &observer{inputs: o.inputs, trial: true}, nil) // the digest covers the error
	return digest == o.digest && w.inTransaction()
}

// runObserved executes the statement of o under an observer, with seeded random values. The digest covers
// its rows, changes, notices, settings and error.
func (w *workspace) runObserved(ctx context.Context, o *observation, v *observer, sink Sink) (_ Outcome, digest uint64, _ error) {
	if err := w.replaceRandom(); err != nil {
		return Outcome{}, 0, err
	}

	seen := newResultDigest(sink)
	v.random = mathrand.NewChaCha8(v.seed)
	w.observer = v
	out, err := w.statement(ctx, o.in, o.privilege, seen)
	w.observer = nil

	if err != nil {
		seen.text('e', err.Error())
	}
	seen.put('w', v.changes)
	seen.put('r', reportDigest(out.Report))
	return out, seen.sum(Outcome{Changed: out.Changed}), err
}

// rootIndex maps the root pages of a connection's schema to the folded names of their tables.
type rootIndex struct {
	tables map[int64][]string
	stamp  int64
}

// selectRoots also assigns to the root ?1 the tables in which virtual ones store their data.
const selectRoots = `SELECT rootpage, tbl_name FROM sqlite_schema WHERE rootpage > 0 UNION ALL
	SELECT ?1, t.name FROM sqlite_schema v CROSS JOIN sqlite_schema t
	WHERE v.type = 'table' AND v.rootpage = 0 AND instr(t.name, v.name) = 1`

// tablesAt returns the tables that own some root pages.
func (w *workspace) tablesAt(roots map[int64]bool) (map[string]bool, error) {
	if w.roots.tables == nil || w.roots.stamp != w.SchemaStamp() {
		all := map[int64][]string{}
		err := w.Query(selectRoots, func(row []Value) {
			root := row[0].(int64)
			all[root] = append(all[root], sqltree.Fold(row[1].(string)))
		}, int64(sqliteos.VirtualRoot))
		if err != nil {
			return nil, err
		}
		w.roots = rootIndex{all, w.SchemaStamp()}
	}

	tables := map[string]bool{}
	for root := range roots {
		for _, name := range w.roots.tables[root] {
			tables[name] = true
		}
	}
	return tables, nil
}

func (v *observer) inTrial() bool { return v != nil && v.trial }

// records counts an input, and reports whether it is to be recorded.
func (v *observer) records() bool {
	if v == nil || v.trial {
		return false
	}

	v.size += inputBytes
	return v.size <= trialBytes
}

// noteReads notes what a statement may have read before it ended with err. A plain INSERT that succeeds
// depends on its table only through the keys that it locks, until it is undone.
func (v *observer) noteReads(s *stmt, err error) {
	if v == nil || v.trial {
		return
	}

	v.queries++
	sql := strings.ToUpper(s.source())
	plain := strings.HasPrefix(strings.TrimSpace(sql), "INSERT INTO") && !strings.Contains(sql, "CONFLICT")
	sqliteos.AddRoots(v.roots, s.p, err != nil || !plain)
	if v.locked != nil {
		sqliteos.AddRoots(v.locked, s.p, true)
	}
}

// noteChange adds the row of the pre-update hook to the digest. Hidden rowids may differ in a trial.
func (v *observer) noteChange(c *conn, op int32) {
	if v == nil || strings.HasPrefix(c.table, "sqlite_") {
		return
	}

	change := newResultDigest(nil)
	change.text(byte(op), c.table)
	for column := range lib.Xsqlite3_preupdate_count(c.tls, c.db) {
		if op != lib.SQLITE_INSERT {
			change.value(c.hookValue(lib.Xsqlite3_preupdate_old, column))
		}
		if op != lib.SQLITE_DELETE {
			change.value(c.hookValue(lib.Xsqlite3_preupdate_new, column))
		}
	}
	v.changes += change.digest.Sum64()
}

// noteBusy records that a lock was found taken, so that a trial gets the same answer.
func (v *observer) noteBusy(l rowLock) {
	if !v.records() {
		return
	}

	if v.busy == nil {
		v.busy = map[rowLock]bool{}
	}
	v.busy[l] = true
}

func (v *observer) wasBusy(l rowLock) bool { return v.inTrial() && v.busy[l] }

// counter returns the result of read, or in a trial the recorded one.
func (v *observer) counter(read func() (sqlfunc.Counter, error)) (c sqlfunc.Counter, err error) {
	switch {
	case !v.inTrial():
		c, err = read()
	case len(v.counters) == 0:
		err = errReadChanged
	default:
		c = v.counters[0]
		v.counters = v.counters[1:]
	}

	if v.records() {
		v.counters = append(v.counters, c)
	}
	return c, err
}

// clock returns now, or in a trial the recorded time.
func (v *observer) clock(now Value) Value {
	if v.records() {
		v.times = append(v.times, now)
	} else if v.inTrial() && len(v.times) > 0 {
		now = v.times[0]
		v.times = v.times[1:]
	}
	return now
}
