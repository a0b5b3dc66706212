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

// Checker verifies this node's state, compares it with that of the other nodes, and repairs it from
// their copies.
type Checker struct {
	*replica.Replica
	journal *journal.Journal
	jobs    *jobs.Runner
}

// New returns the checker of a replica.
func New(r *replica.Replica, changes *journal.Journal, runner *jobs.Runner) *Checker {
	return &Checker{Replica: r, journal: changes, jobs: runner}
}

// Paths of the peer requests for comparison and repair.
const (
	pathBody  = "/body"  // ?message=ID: the bytes of a message
	pathAudit = "/audit" // ?index=N: the checksum of the state as of an audit
)

// Limits of those requests.
const (
	bodyTimeout  = 30 * time.Second
	auditTimeout = 10 * time.Minute // an audit reads the node's whole state
	auditPoll    = 50 * time.Millisecond
	maxAudit     = 1 << 20 // bytes in a response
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

// Run performs housekeeping and periodic state comparisons while this node is the leader. It
// indexes older mail in a separate goroutine, because that can take minutes.
func (c *Checker) Run(ctx context.Context) {
	var indexing sync.WaitGroup
	defer indexing.Wait()
	indexing.Go(func() { clock.Every(ctx, indexEvery, c.AsLeader(0, c.indexOlderMail)) })
	compared := time.Now()
	clock.Every(ctx, time.Duration(c.Settings.Housekeeping),
		c.AsLeader(0, func(ctx context.Context) {
			if err := c.Store.Housekeep(ctx); err != nil && ctx.Err() == nil {
				c.Log.Warn("housekeeping failed; will retry", "error", err)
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
	c.Log.Warn("indexing older mail failed; will retry", "error", err)
	select { // so that a lasting failure does not fill the log
	case <-time.After(time.Duration(c.Settings.Housekeeping)):
	case <-ctx.Done():
	}
}
