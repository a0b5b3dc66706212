package database

import (
	"context"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/internal/storage/sqlhook"
)

// What a node begins as the leader, it commits in the same term or not at all. A client who has lost
// the answer can then learn the outcome from the next leader.

const (
	// stateDeposed never reaches a client: the job has changed nothing, and must go to the new leader.
	stateDeposed State = "40T09"
	// successorPause is how long such a job waits, so that its node can learn of that leader.
	successorPause = 10 * time.Millisecond
)

var errDeposed = fail(stateDeposed, "", "this node is no longer the leader")

// SetCluster connects the databases to their node's cluster.
func (e *Engine) SetCluster(c sqlhook.Cluster) { e.cluster.Store(&c) }

// Cluster returns what [Engine.SetCluster] has set.
func (e *Engine) Cluster() sqlhook.Cluster {
	if c := e.cluster.Load(); c != nil {
		return *c
	}
	return sqlhook.NoCluster{}
}

// leaderTerm returns the term that this node leads, or 0.
func (e *Engine) leaderTerm() uint64 {
	if term, leads := e.Cluster().Term(); leads {
		return term
	}
	return 0
}

// isForOtherTerm reports whether the job was sent to the leader of another term.
func (j *Job) isForOtherTerm(term uint64) bool { return j.Term != 0 && j.Term != term }

// commits is the set of commits that are under way. It is safe for concurrent use.
type commits struct {
	open concurrent.Map // its keys are channels, each closed at the end of one commit
}

// begin registers a commit, for which [Engine.FinishCommits] waits until end is called.
func (c *commits) begin() (end func()) {
	done := make(chan struct{})
	c.open.Store(done, nil)

	return func() {
		c.open.Delete(done)
		close(done)
	}
}

// FinishCommits waits for the commits that are under way now, or until ctx ends.
func (e *Engine) FinishCommits(ctx context.Context) {
	var open []chan struct{}
	for done := range e.commits.open.Range {
		open = append(open, done.(chan struct{}))
	}

	for _, done := range open {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}
