package database

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// Only writes prolong a transaction, and only beyond a limit that nobody has set.
func TestTransactionTime(t *testing.T) {
	for _, c := range []struct {
		limit     time.Duration
		sql, want string
	}{
		{0, "SELECT 1", "25P03"},
		{0, "UPDATE t SET n = n + 1", "[]"},
		{DefaultTransactionTime, "UPDATE t SET n = n + 1", "25P03"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, Limits{TransactionTime: c.limit})
			s := f.session()
			f.must(s, twoRows+"; BEGIN")
			for range 8 {
				committed(s, c.sql)
				time.Sleep(DefaultIdleTime - time.Second)
			}
			f.expect(c.want, s, "COMMIT")
		})
	}
}

func TestResultLimitHoldsOnTheWriter(t *testing.T) {
	f := newFixture(t, Limits{ResultBytes: 2 * quickReadBytes})
	s := f.session()
	f.must(s, twoRows)
	f.expect("54000", s, "BEGIN", "DELETE FROM t", numbers(30)+"SELECT zeroblob(100000) FROM n")
}

func TestForwardedWriteMayExceedTheDefaultTime(t *testing.T) {
	onCall(t, func() bool {
		time.Sleep(2 * DefaultReadTime)
		return true
	})

	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		f.must(f.session(), twoRows)
		host := &leader{replica: f.log, at: f.Database}
		const slow = "UPDATE t SET n = pg_lastval()"
		f.expect("[]", f.node(host)(), "BEGIN", slow, "COMMIT")
	})
}

func TestDefaultWriteTimeStaysWithinOtherLimits(t *testing.T) {
	for _, limits := range []Limits{{ReadTime: 11 * time.Second}, {TransactionTime: 11 * time.Second}} {
		f := newFixture(t, limits)
		f.must(f.session(), "CREATE TABLE t AS SELECT zeroblob(4096 * 500)")

		w, err := NewEngine(limits, nil).Database(f.path, f.log).workspace()
		if err != nil {
			t.Fatal(err)
		}
		if end, _ := w.withWriteTime(t.Context()).Deadline(); time.Until(end) > 11*time.Second {
			t.Errorf("%+v: %v, want at most 11s", limits, time.Until(end))
		}

		w.close()
	}
}

func TestForwardedWriteIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	began := time.Now()
	onCall(t, func() bool {
		cancel()
		return time.Since(began) < time.Minute
	})

	f := newFixture(t, Limits{})
	far := f.node(&leader{replica: f.log, at: f.Database})()
	if _, _, err := far.Run(ctx, Statement{SQL: "CREATE TABLE t AS SELECT " + busy}, &Rows{}); StateOf(err) != StateCanceled {
		t.Errorf("got %v, want SQLSTATE %v", err, StateCanceled)
	}
}

// slowPath delivers a job only after its first cancellation.
type slowPath struct {
	*leader
	sent      func()
	cancelled chan struct{}
}

func (p slowPath) RunElsewhere(ctx context.Context, jobs []Job) ([]Answer, bool, error) {
	if jobs[0].Step == nil {
		p.sent()
		<-p.cancelled
	} else {
		defer func() { p.cancelled <- struct{}{} }()
	}
	return p.leader.RunElsewhere(ctx, jobs)
}

func TestCancellationOvertakesItsWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		began := time.Now()
		onCall(t, func() bool {
			time.Sleep(time.Millisecond)
			return time.Since(began) < 10*pollTime
		})

		f := newFixture(t, Limits{})
		far := f.node(slowPath{&leader{replica: f.log, at: f.Database}, cancel, make(chan struct{}, 100)})()

		_, _, err := far.Run(ctx, Statement{SQL: "CREATE TABLE t AS SELECT " + busy}, &Rows{})
		if StateOf(err) != StateCanceled {
			t.Errorf("got %v, want SQLSTATE %v", err, StateCanceled)
		}
	})
}

// The statement adds pages faster than it uses up their time.
func TestEndlessInsertTimesOut(t *testing.T) {
	const rowPages = 2
	onCall(t, func() bool {
		time.Sleep(rowPages * pageTime * 9 / 10)
		return true
	})

	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{EffectBytes: 1 << 30})
		f.engine.SetSpool(t.TempDir(), nil)
		s := f.session()
		began := time.Now()
		f.must(s, "CREATE TABLE t (a, b); BEGIN")

		_, err := run(s, numbers(12_000)+"INSERT INTO t SELECT pg_lastval(), zeroblob(?) FROM n", int64(rowPages*pageSize))
		if took := time.Since(began); StateOf(err) != StateCanceled || took < 2*DefaultReadTime {
			t.Errorf("after %v: %v, want 57014 after at least twice DefaultReadTime", took, err)
		}
	})
}
