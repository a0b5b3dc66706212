package database

import "sync/atomic"

// loneStreak is how many calls in a row must have met no other before one counts as alone. The first of
// several clients that were answered together meets none either.
const loneStreak = 4

// callers tracks the goroutines that wait for jobs. It is safe for concurrent use.
type callers struct {
	present atomic.Int64
	streak  atomic.Int64
}

// enter counts a caller with some jobs until leave, and reports whether no batch would form.
func (c *callers) enter(jobs int) (alone bool) {
	if c.present.Add(1) > 1 || jobs > 1 {
		c.streak.Store(0)
		return false
	}
	return c.streak.Add(1) > loneStreak
}

func (c *callers) leave() { c.present.Add(-1) }

// submit queues a job. A caller who is alone executes it instead, which saves waking the committer and
// being woken by it. The writer's turn orders that job with any that arrive meanwhile.
func (d *Database) submit(j *job, alone bool) error {
	if !alone || !d.joinCommitters() {
		return d.enqueue(j)
	}
	defer d.committer.Done()

	d.dispatch([]*job{j})
	return nil
}

// joinCommitters makes Close wait for the caller. It returns false if the database is closed.
func (d *Database) joinCommitters() bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	if !d.closed {
		d.committer.Add(1)
	}
	return !d.closed
}
