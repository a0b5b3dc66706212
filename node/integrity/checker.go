package integrity

import (
	"context"
	"net/http"
	"sync"
	"time"

	"trivet/node/clock"
	"trivet/node/jobs"
	"trivet/node/journal"
	"trivet/node/replica"
)

// Checker verifies this node's state, compares it with the others' and repairs it from theirs.
type Checker struct {
	*replica.Replica
	journal *journal.Journal
	jobs    *jobs.Runner
}

// New returns the checker of a replica.
func New(r *replica.Replica, changes *journal.Journal, runner *jobs.Runner) *Checker {
	return &Checker{Replica: r, journal: changes, jobs: runner}
}

// What nodes with a certificate ask of each other, beside Raft.
const (
	pathBody  = "/body"  // ?message=ID: the bytes of a message
	pathAudit = "/audit" // ?index=N: the checksum of the state as of an audit
)

// How long they may take.
const (
	bodyTimeout  = 30 * time.Second
	auditTimeout = 10 * time.Minute // a node reads all of its state for it
	auditPoll    = 50 * time.Millisecond
	maxAudit     = 1 << 20 // bytes of an answer
)

// PeerHandlers answer other nodes that compare or repair their state.
func (c *Checker) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{
		pathBody:       http.HandlerFunc(c.serveBody),
		pathDatabase:   http.HandlerFunc(c.serveDatabase),
		pathAudit:      http.HandlerFunc(c.serveAudit),
		pathDivergence: http.HandlerFunc(c.serveDivergence),
	}
}

// Run prunes the state, and has the nodes compare theirs, while this node leads. It also
// indexes older mail, apart from the rest because that can take minutes.
func (c *Checker) Run(ctx context.Context) {
	var indexing sync.WaitGroup
	defer indexing.Wait()
	indexing.Go(func() { clock.Every(ctx, indexEvery, c.AsLeader(0, c.indexOlderMail)) })
	compared := time.Now()
	clock.Every(ctx, time.Duration(c.Settings.Housekeeping),
		c.AsLeader(0, func(ctx context.Context) {
			if err := c.Store.Housekeep(ctx); err != nil && ctx.Err() == nil {
				c.Log.Warn("housekeeping failed; it is tried again", "error", err)
			}
			if time.Since(compared) > compareEvery {
				compared = time.Now()
				c.reportDifferences(ctx)
			}
		}))
}

// indexEvery is short because listings are slow for a mailbox with mail that is not indexed.
const indexEvery = time.Second

func (c *Checker) indexOlderMail(ctx context.Context) {
	err := c.Store.MailIndex.IndexBacklog(ctx)
	if err == nil || ctx.Err() != nil {
		return
	}
	c.Log.Warn("indexing older mail failed; it is tried again", "error", err)
	select { // so that a lasting failure does not fill the log
	case <-time.After(time.Duration(c.Settings.Housekeeping)):
	case <-ctx.Done():
	}
}
