package database

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/internal/storage/pages"
	"trivet/internal/storage/spill"

	"trivet/internal/storage/sqlhook"
)

// Host connects a database to its node.
type Host interface {
	// Propose replicates an effect that was computed on version base, and returns once it is
	// applied on this node. It returns [ErrVersion] if the database has changed since, and
	// otherwise errors of type [*Error]. It must be safe for concurrent use.
	//
	// changes holds the compressed row changes for the feed, or nil. frees is true if the effect
	// reduces the pages in use, so that a full disk need not refuse it.
	Propose(ctx context.Context, base uint64, effect, changes []byte, frees bool) error
	// Upload begins an effect that is replicated in parts, and checks that the nodes have room for some
	// bytes of pages. The other arguments are those of Propose.
	Upload(base uint64, bytes int64, frees bool) pages.Upload
	// Forwards reports whether RunElsewhere would ask another node, so that a request is worth preparing.
	Forwards() bool
	// RunElsewhere executes jobs on the leader, and returns once their changes are applied on this
	// node. If asked is false, the caller must execute them locally.
	RunElsewhere(ctx context.Context, jobs []Job) (answers []Answer, asked bool, err error)
	// HoldElsewhere calls [Database.Hold] on the leader, and returns once all earlier changes are
	// applied on this node. release is nil if the lock was not obtained.
	HoldElsewhere(ctx context.Context, most time.Duration) (release func(), asked bool)
	// QuotaPages returns the maximum number of pages of the database, or 0 for no limit.
	QuotaPages() int64
	// Feed reports whether the change feed is enabled.
	Feed() bool
	// Leases returns the session that holds each advisory lock by a lease: for one key, or for all if
	// that is empty.
	Leases(key string) (map[string]string, error)
	// Guards returns the database's guarded tables.
	Guards() ([]sqlhook.Guard, error)
}

// Engine holds the limits that all databases of a node share. Set its exported fields before the first
// statement; it is then safe for concurrent use.
type Engine struct {
	Limits Limits
	Budget *Budget
	Mail   MailViews // optional

	Disk       *spill.Disk
	Checkpoint func() // asks for a checkpoint of all files, without waiting for it

	configured   Limits        // without the defaults
	space        *spill.Space  // of transactions
	sorts        *spill.Space  // of read statements
	running      chan struct{} // semaphore for read statements
	transactions chan struct{} // semaphore for open transactions
	scheduler    atomic.Pointer[Turn]
	cluster      atomic.Pointer[sqlhook.Cluster]
	barrier      atomic.Pointer[func(context.Context) error]
	commits      commits
	idle         *idlePool
}

// Limits for one node.
const (
	maxRunning      = 64
	maxTransactions = 64
)

// NewEngine returns an engine with the given limits. Zero values select the defaults.
func NewEngine(limits Limits, budget *Budget) *Engine {
	if budget == nil {
		budget = NewBudget(0)
	}

	e := &Engine{Limits: limits.orDefault(), Budget: budget, configured: limits, space: newSpace(budget),
		running: make(chan struct{}, maxRunning), transactions: make(chan struct{}, maxTransactions)}
	e.Disk = e.space.Disk
	e.Checkpoint = func() {}

	memory := NewBudget(sortMemory)
	e.sorts = &spill.Space{Take: memory.takeSpare, Give: memory.give, Resident: residentPages, Disk: e.Disk}
	e.idle = newIdlePool()
	return e
}

// Database gives this node's sessions access to one database. It is safe for concurrent use.
type Database struct {
	engine *Engine
	path   string
	host   Host

	tables []Table  // set instead of a file; see [Engine.Views]
	views  []string // CREATE VIEW statements on those tables

	readerSlots chan struct{} // semaphore for readers; see [Database.acquireReaderSlot]

	wal        walState
	diskCredit atomic.Int64 // bytes that commits may write before the next look at the disk

	callers   callers
	writer    writer
	forwarded concurrent.Map // the context.CancelFunc of each job of another node, by its ID
	newest    atomic.Uint64  // the last version that this node has produced
	committer sync.WaitGroup // the goroutines that execute jobs; Close waits for them
	evictions sync.WaitGroup // the connections that the pool is closing; likewise

	// mu guards the fields below. It is never held while a statement runs.
	mu               sync.Mutex
	generation       int // grows when the file is replaced
	closed           bool
	jobs             chan *job // sending and closing need mu; receiving does not
	gatherTarget     int       // queue length at which gathered is closed; 0 if the committer is not waiting
	gathered         chan struct{}
	committerRunning bool // the committer goroutine is running
}

const maxQueuedJobs = 16384

// Database returns the database whose file is at path.
func (e *Engine) Database(path string, host Host) *Database {
	d := &Database{engine: e, path: path, host: host, jobs: make(chan *job, maxQueuedJobs),
		readerSlots: make(chan struct{}, runtime.GOMAXPROCS(0))}
	d.writer.d = d
	d.writer.open = map[uint64]*sharedTx{}
	d.writer.counters.all = map[int64]*counter{}
	return d
}

// Replaced closes the idle connections after the database's file was replaced.
func (d *Database) Replaced() {
	d.closeIdle()
	go d.writer.cleanUp() // the holder of the turn may be waiting for the caller
}

// closeIdle closes the pooled connections and starts a new generation, so that those in use are closed
// when they return.
func (d *Database) closeIdle() {
	d.mu.Lock()
	d.generation++
	idle := d.engine.idle.takeAll(d)
	d.newest.Store(0)
	d.mu.Unlock()

	for _, c := range idle {
		if !is[*writer](c) { // the caller cleans up the writer, which may have to wait
			c.close()
		}
	}
}

// Close closes the database. Queued jobs are refused.
func (d *Database) Close() {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return
	}

	d.closed = true
	if d.jobs != nil {
		close(d.jobs)
	}
	d.mu.Unlock()

	d.committer.Wait()
	d.closeIdle()
	d.writer.cleanUp()
	d.evictions.Wait()
}

// withTimeout returns a statement's context with a time limit.
func (d *Database) withTimeout(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	if d.tables != nil { // Go code may block on Done
		return context.WithTimeout(ctx, most)
	}
	return withPolledTimeout(ctx, most), func() {}
}
