package database

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"
)

// stepClient is a session's handle of a [sharedTx], which is on the node that was the leader at
// its first step. Only notify and cancelUntil may be called concurrently with other methods.
type stepClient struct {
	d         *Database
	id        uint64
	privilege Privilege
	appending bool
	lastID    int64
	limit     time.Duration // of a statement; 0 for the default
	priority  time.Duration // see [step.Priority]
	patience  time.Duration // of COMMIT; see [Statement.Patience]
	until     time.Time     // the end of the transaction's time limit

	begun, open bool
	redefined   bool               // the transaction has changed the schema
	stopLease   context.CancelFunc // nil unless the transaction is on another node
	ahead       []earlyAnswer
	inspections inspections
}

func (d *Database) newStepClient(privilege Privilege, lastID int64, until time.Time) *stepClient {
	return &stepClient{d: d, id: rand.Uint64(), privilege: privilege, lastID: lastID, until: until, limit: d.engine.configured.ReadTime}
}

// run executes a statement, and waits for the locks that it needs.
func (c *stepClient) run(ctx context.Context, kind stepKind, in Statement, sink Sink) (
	r stepResult, err error,
) {
	for began := time.Now(); ; {
		left := time.Until(c.until)
		if deadline, ok := ctx.Deadline(); ok { // ctx does not reach another node
			left = min(left, time.Until(deadline)+time.Second)
		}

		s := step{Kind: kind}
		if c.limit == 0 {
			s.Longest = left
		} else {
			s.Timeout = min(left, c.limit)
		}

		s.Patience = c.patienceLeft(in.Patience, began)
		if r, err = c.send(ctx, s, in, sink); !r.Blocked {
			break
		}
	}
	for part := r; part.More && err == nil; {
		part, err = c.send(ctx, step{Kind: stepFetch}, Statement{}, sink)
	}

	r.Outcome.Ahead = len(c.ahead)
	r.Outcome.Text = in.SQL
	if err == nil && kind == stepRun && !r.Outcome.Kind.ReadOnly {
		c.lastID = r.Outcome.LastInsertID
		c.redefined = c.redefined || r.Redefined
	}
	return r, err
}

// patienceLeft returns the [step.Patience] of a statement that was first sent at began.
// Once the time is up it returns 1 ns, because 0 means no limit.
func (c *stepClient) patienceLeft(patience time.Duration, began time.Time) time.Duration {
	switch {
	case time.Until(c.until) <= 0:
		return 1
	case patience > 0:
		return max(patience-time.Since(began), 1)
	}
	return 0
}

// send sends one step.
// The first step decides whether the transaction is on this node or on another, where it needs a lease.
func (c *stepClient) send(ctx context.Context, s step, in Statement, sink Sink) (
	r stepResult, err error,
) {
	s.Transaction = c.id
	s.First = !c.begun
	s.Appending = c.appending
	s.CommitWaits = !c.appending
	s.Priority = c.priority
	j := Job{Statements: []Statement{in}, Privilege: c.privilege, LastID: c.lastID, Step: &s}
	asked := false

	if s.First && c.d.host.Forwards() { // it may take longer than the lease
		c.keepLease()
	}

	if c.stopLease != nil {
		r, asked, err = c.ask(ctx, j, sink)
		if s.First && !asked {
			c.stopLease()
			c.stopLease = nil
		}
	}

	switch {
	case !asked && c.stopLease != nil:
		err = errWriterLost
	case !asked:
		r, err = c.d.writer.step(ctx, &j, sink)
	}

	c.begun = true
	c.open = r.Open
	if !c.open && c.stopLease != nil {
		c.stopLease()
	}
	return r, err
}

// ask sends a step to the leader, unless asked is false.
func (c *stepClient) ask(ctx context.Context, j Job, sink Sink) (r stepResult, asked bool, err error) {
	if rows := c.inspections.before(&j); rows != nil {
		return stepResult{Open: true}, true, rows.send(sink)
	}

	answers, asked, err := c.exchange(ctx, j)
	switch {
	case !asked:
		return r, false, nil
	case err != nil && j.Step.Kind == stepCommit:
		return r, true, err
	case err != nil:
		go c.notify(stepRollBack) // or else its lease expires
		if ctx.Err() != nil {
			return r, true, canceled(ctx)
		}
		return r, true, fail(StateConflict, "begin the transaction again",
			"the transaction was rolled back, because this node has lost the leader: %v", err)
	case len(answers) != 1 || answers[0].Step == nil:
		return r, true, errWriterLost
	case answers[0].Err != nil:
		return *answers[0].Step, true, answers[0].Err
	}

	c.inspections.after(&j, answers[0])
	return *answers[0].Step, true, answers[0].Result.Rows[0].send(sink)
}

// notify sends the leader a step whose result does not matter. It is safe for concurrent use.
func (c *stepClient) notify(kind stepKind) {
	ctx, cancel := context.WithTimeout(context.Background(), leaseTime/2)
	defer cancel()
	_, _, _ = c.d.host.RunElsewhere(ctx,
		[]Job{{Statements: make([]Statement, 1), Step: &step{Transaction: c.id, Kind: kind}}})
}

// cancelUntil cancels a forwarded job until it is answered. One request may be lost, or overtake the job.
func (c *stepClient) cancelUntil(answered <-chan struct{}) {
	for {
		c.notify(stepCancel)
		select {
		case <-answered:
			return
		case <-time.After(pollTime):
		}
	}
}

// keepLease renews the transaction's lease until stopLease is called.
func (c *stepClient) keepLease() {
	ctx, stop := context.WithCancel(context.Background())
	var renew func()
	renew = func() {
		if ctx.Err() == nil {
			time.AfterFunc(leaseTime/4, renew)
			c.notify(stepRenew)
		}
	}

	first := time.AfterFunc(leaseTime/4, renew)
	c.stopLease = func() { stop(); first.Stop() }
}

// commit commits the transaction, and returns the database's version. ctx ends only a wait for the locks
// of deferred constraints.
func (c *stepClient) commit(ctx context.Context) (uint64, error) {
	for began := time.Now(); ; {
		s := step{Kind: stepCommit, Patience: c.patienceLeft(c.patience, began)}
		r, err := c.send(context.WithoutCancel(ctx), s, Statement{}, nil)
		if !r.Blocked {
			return r.Outcome.Version, err
		}
		if ctx.Err() != nil {
			return 0, canceled(ctx)
		}
	}
}

// close rolls the transaction back if it is open. c may be nil.
func (c *stepClient) close() {
	if c != nil && c.open {
		ctx, cancel := context.WithTimeout(context.Background(), leaseTime/2)
		defer cancel()
		// After an error the transaction has ended, or its lease expires.
		_, _ = c.send(ctx, step{Kind: stepRollBack}, Statement{}, nil)
	}
}

// runAsTransaction executes a job that is slow or needs the locks of others. It becomes a transaction
// itself, so that other jobs need not wait with it. priority is its [step.Priority].
func (d *Database) runAsTransaction(ctx context.Context, j Job, priority time.Duration) (result JobResult, err error) {
	if j.Answers != nil {
		return result, errSerialization
	}
	if (&job{Job: j}).isVacuum() {
		return result, errLockTimeout
	}

	c := d.newStepClient(j.Privilege, j.LastID, time.Now().Add(d.engine.Limits.TransactionTime))
	defer c.close()

	c.limit = cmp.Or(d.engine.configured.WriteTime, c.limit)
	c.priority = priority
	for _, in := range j.Statements {
		c.patience = in.Patience
		in.Snapshot = in.Serializable // others may now commit between the statement and its COMMIT
		rows := Rows{maxBytes: d.engine.Limits.ReturnBytes}

		r, err := c.run(ctx, stepRun, in, &rows)
		if err != nil {
			return JobResult{}, err
		}

		result.Outcomes = append(result.Outcomes, r.Outcome)
		result.Rows = append(result.Rows, rows)
	}

	version, err := c.commit(ctx)
	if err != nil {
		return JobResult{}, err
	}

	for i := range result.Outcomes {
		result.Outcomes[i].Version = version
	}
	return result, nil
}
