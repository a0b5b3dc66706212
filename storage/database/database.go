package database

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"trivet/internal/base/barrier"
	"trivet/internal/storage/pages"
	"trivet/internal/storage/spill"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/precondition"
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
}

// Engine holds the limits that all databases of a node share. Set its exported fields before the first
// statement; it is then safe for concurrent use.
type Engine struct {
	Limits Limits
	Budget *Budget
	Mail   MailViews // optional

	// These two are for Trivet's own packages, and may change.
	Disk       *spill.Disk
	Checkpoint func() // asks for a checkpoint of all files, without waiting for it

	configured   Limits        // without the defaults
	space        *spill.Space  // of transactions
	sorts        *spill.Space  // of read statements
	running      chan struct{} // semaphore for read statements
	transactions chan struct{} // semaphore for open transactions
	scheduler    atomic.Pointer[Turn]
	cluster      atomic.Pointer[sqlhook.Cluster]
	commits      commits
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
	e.sorts = &spill.Space{Take: memory.take, Give: memory.give, Resident: residentPages, Disk: e.Disk}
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

	catchUps barrier.Group

	wal        walState
	diskCredit atomic.Int64 // bytes that commits may write before the next look at the disk

	callers   callers
	writer    writer
	forwarded sync.Map       // the context.CancelFunc of each job of another node, by its ID
	newest    atomic.Uint64  // the last version that this node has produced
	committer sync.WaitGroup // the goroutines that execute jobs; Close waits for them

	// mu guards the fields below. It is never held while a statement runs.
	mu               sync.Mutex
	generation       int // grows when the file is replaced
	idleReaders      []*conn
	idleWorkspaces   []*workspace
	closed           bool
	jobs             chan *job // sending and closing need mu; receiving does not
	gatherTarget     int       // queue length at which gathered is closed; 0 if the committer is not waiting
	gathered         chan struct{}
	committerRunning bool // the committer goroutine is running
}

const (
	maxIdleWorkspaces = 2
	maxQueuedJobs     = 16384
)

// Database returns the database whose file is at path.
func (e *Engine) Database(path string, host Host) *Database {
	d := &Database{engine: e, path: path, host: host, jobs: make(chan *job, maxQueuedJobs),
		readerSlots: make(chan struct{}, runtime.GOMAXPROCS(0))}
	d.writer.d, d.writer.open = d, map[uint64]*sharedTx{}
	d.writer.counters.all = map[int64]*counter{}
	return d
}

// Replaced closes the idle connections after the database's file was replaced.
func (d *Database) Replaced() {
	d.closeIdle()
	go d.writer.cleanUp() // the holder of the turn may be waiting for the caller
}

func (d *Database) closeIdle() {
	d.mu.Lock()
	d.generation++
	readers := d.idleReaders
	spaces := d.idleWorkspaces
	d.idleReaders = nil
	d.idleWorkspaces = nil
	d.newest.Store(0)
	d.mu.Unlock()

	for _, c := range readers {
		c.close()
	}

	for _, w := range spaces {
		w.close()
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
}

// reader is a read-only connection for client statements.
type reader struct {
	*conn
	d          *Database
	generation int
	hasSlot    bool
}

// queueTimeout is how long a reader waits for a slot.
const queueTimeout = 5 * time.Millisecond

// acquireReaderSlot limits concurrent readers to the number of CPUs, so that a few connections with warm caches
// do all the work. A reader that would wait behind long statements proceeds anyway, without a slot.
func (d *Database) acquireReaderSlot() (acquired bool) {
	if d.readerSlots == nil { // views, which belong to one session
		return false
	}

	select {
	case d.readerSlots <- struct{}{}:
		return true
	default:
	}

	select {
	case d.readerSlots <- struct{}{}:
		return true
	case <-time.After(queueTimeout):
		return false
	}
}

func (d *Database) reader(ctx context.Context) (*reader, error) {
	hasSlot := d.acquireReaderSlot()
	r, err := d.connect(ctx)
	if err == nil {
		r.hasSlot = hasSlot
	} else if hasSlot {
		<-d.readerSlots
	}
	return r, err
}

func (d *Database) connect(ctx context.Context) (*reader, error) {
	select {
	case d.engine.running <- struct{}{}:
	case <-ctx.Done():
		return nil, fail(StateUnavailable, "try again later", "too many statements are running on this node")
	}

	d.mu.Lock()
	if n := len(d.idleReaders); n > 0 {
		r := &reader{conn: d.idleReaders[n-1], d: d, generation: d.generation}
		d.idleReaders = d.idleReaders[:n-1]
		d.mu.Unlock()
		return r, nil
	}

	generation := d.generation
	d.mu.Unlock()

	open := func() (*conn, error) { return openReader(d.path) }
	if d.tables != nil {
		open = d.openTables
	}

	c, err := open()
	if err != nil {
		<-d.engine.running
		return nil, &Error{State: StateUnavailable, Message: "the database cannot be opened", Hint: "try again in a moment", Err: err}
	}

	c.mailView = d.engine.Mail
	d.engine.spillSorts(c)
	return &reader{conn: c, d: d, generation: generation}, nil
}

func openReader(path string) (*conn, error) {
	c, err := openConn(path, lib.SQLITE_OPEN_READWRITE, pages.ReaderFS())
	if err != nil {
		return nil, err
	}

	for _, p := range []string{"query_only=ON", "wal_autocheckpoint=0", "temp_store=FILE", "cache_size=-2048", "foreign_keys=ON"} {
		if err := c.exec("PRAGMA " + p); err != nil {
			return nil, errors.Join(err, c.close())
		}
	}

	c.restrict()
	return c, nil
}

// done returns the reader to the pool.
func (r *reader) done() {
	r.d.mu.Lock()
	keep := !r.d.closed && r.d.generation == r.generation && !r.heap.isBorrowing()
	if keep {
		r.d.idleReaders = append(r.d.idleReaders, r.conn)
	}
	r.d.mu.Unlock()

	if !keep {
		r.conn.close()
	}

	<-r.d.engine.running
	if r.hasSlot {
		<-r.d.readerSlots
	}
}

// workspace executes write transactions. It consists of a connection to an overlay, and the
// snapshot under the overlay. It has one owner at a time: a private transaction, a detached one, or the
// holder of the writer's turn.
type workspace struct {
	*conn
	d             *Database
	snap          *snapshot
	overlay       *pages.Overlay
	generation    int
	cachedVersion uint64 // the version that the connection's page cache reflects
	quota         int64
	successStreak int  // jobs since the last failure
	tainted       bool // the connection has seen a commit that was not replicated
	keys          foreignKeys
	tableTypes    tableTypes // for captured rows
	session       uintptr    // SQLite's session object, while rows are captured
	roots         rootIndex
	seedable      bool // see [workspace.replaceRandom]
}

func (d *Database) workspace() (*workspace, error) {
	d.mu.Lock()
	if n := len(d.idleWorkspaces); n > 0 {
		w := d.idleWorkspaces[n-1]
		d.idleWorkspaces = d.idleWorkspaces[:n-1]
		d.mu.Unlock()
		return w, nil
	}

	generation := d.generation
	d.mu.Unlock()

	w, err := d.openWorkspace(generation)
	if err != nil {
		return nil, &Error{State: StateUnavailable, Message: "the database cannot be opened", Hint: "try again in a moment", Err: err}
	}
	return w, nil
}

func (d *Database) openWorkspace(generation int) (*workspace, error) {
	snap, err := openSnapshot(d.path, &d.wal.readers)
	if err != nil {
		return nil, err
	}

	w := &workspace{d: d, snap: snap, overlay: pages.NewOverlay(d.engine.space), generation: generation}
	if err := snap.Refresh(); err != nil {
		return nil, errors.Join(err, snap.close())
	}

	w.overlay.Rebase(snap, 0, false)
	w.cachedVersion = snap.version
	if w.conn, err = openOverlay(w.overlay); err != nil {
		return nil, errors.Join(err, snap.close())
	}

	for _, p := range []string{"journal_mode=TRUNCATE", "synchronous=OFF", "temp_store=FILE", "cache_size=-8192", "foreign_keys=ON"} {
		if err := w.exec("PRAGMA " + p); err != nil {
			w.close()
			return nil, err
		}
	}

	w.restrict()
	w.heap.onBorrow = w.limitCapture
	w.mailView = d.engine.Mail
	return w, nil
}

func (w *workspace) close() error {
	w.endCapture()
	err := errors.Join(w.conn.close(), w.snap.close())
	w.overlay.Unregister()
	return err
}

// done returns the workspace to the pool, or closes it. It must have no open transaction.
func (w *workspace) done() {
	reusable := w.overlay.Err() == nil && w.resetForReuse()
	w.d.mu.Lock()
	reusable = reusable && !w.d.closed && w.d.generation == w.generation && len(w.d.idleWorkspaces) < maxIdleWorkspaces
	if reusable {
		w.d.idleWorkspaces = append(w.d.idleWorkspaces, w)
	}
	w.d.mu.Unlock()

	if !reusable {
		w.close()
	}
}

// execInternal executes one of Trivet's own statements, bypassing the authorizer.
func (w *workspace) execInternal(sql string) error {
	_, err := w.rowInternal(sql, nil)
	return err
}

// rowInternal is like [conn.row] for one of Trivet's own statements.
func (w *workspace) rowInternal(sql string, scan func(*stmt), args ...Value) (found bool, err error) {
	w.authorizer.internal = true
	defer func() { w.authorizer.internal = false }()
	return w.row(sql, scan, args...)
}

// rebase empties the overlay and places it on the newest version of the file.
func (w *workspace) rebase() error {
	if err := w.snap.Refresh(); err != nil {
		return err
	}
	moved := w.snap.version != w.cachedVersion
	w.cachedVersion = w.snap.version
	return w.placeOn(w.snap, moved)
}

// placeOn empties the overlay and places it on base. moved is true if that differs from what the
// connection saw last.
func (w *workspace) placeOn(base pages.Source, moved bool) error {
	limit, _ := w.d.effectLimit()
	w.overlay.Rebase(base, int(limit/pageSize), moved)
	if err := w.resetKeys(); err != nil {
		return err
	}

	quota := w.d.host.QuotaPages()
	if quota <= 0 || quota > maxPages {
		quota = maxPages
	}

	if quota != w.quota {
		w.quota = quota
		if err := w.execInternal("PRAGMA max_page_count=" + itoa(quota)); err != nil {
			return err
		}
	}

	w.endCapture()
	if w.d.host.Feed() {
		return w.capture()
	}
	return nil
}

// commit checks the foreign keys, and commits the open transaction on the overlay.
func (w *workspace) commit(ctx context.Context) error {
	ctx = w.withStatementTime(ctx)
	if err := w.checkUnique(beforeCommit); err != nil {
		return err
	}
	if err := w.checkKeys(ctx); err != nil {
		return err
	}

	return clientError(ctx, w.explain(w.execInternal("COMMIT")))
}

// replicate proposes a private workspace's changes after its COMMIT. After an error the workspace
// is tainted, because its connection has seen a commit that did not happen.
func (w *workspace) replicate(ctx context.Context) error {
	defer w.d.engine.commits.begin()()
	ctx = precondition.InTerm(ctx, w.d.engine.leaderTerm())

	rows, err := w.captured()
	if err == nil {
		err = w.d.admitEffect(w.overlay)
	}
	if err == nil {
		w.cachedVersion, err = w.d.replicate(ctx, w.snap.version, w.overlay, rows, w.snap)
	}
	w.tainted = err != nil
	return err
}

var errBudget = fail(StateMemory, "try again later",
	"the open transactions of this node exceed their memory limit")

func noSpace(cause error) *Error {
	return &Error{State: StateFull, Message: "the node has no disk space for the transaction's temporary data",
		Hint: "free space on the disk of its data directory, or use smaller transactions", Err: cause}
}

// explain replaces SQLite's error by the overlay's reason for failing, if there is one.
func (w *workspace) explain(err error) error {
	if errors.Is(err, spill.ErrNoSpace) {
		return noSpace(err)
	}

	var s *sqliteError
	if !errors.As(err, &s) {
		return err
	}

	switch refused := w.overlay.Refused(); {
	case errors.Is(w.overlay.Err(), errReaderEnded):
		return errReaderEnded
	case w.overlay.Err() != nil:
		return &Error{State: StateUnavailable, Message: "the database cannot be read", Hint: "see the log of the node", Err: w.overlay.Err()}
	case s.primary() == lib.SQLITE_FULL && refused == pages.ErrLimit:
		limit, remedy := w.d.effectLimit()
		return fail(StateTooLong, remedy+", or change less in one transaction", "the transaction changes more than %d MiB", limit>>20)
	case s.primary() == lib.SQLITE_FULL && refused != nil:
		return noSpace(refused)
	case s.primary() == lib.SQLITE_FULL && w.quota == maxPages:
		return fail(StateFull, "delete something, or keep part of it in another database", "the database would exceed %d GiB, the maximum size of a database", MaxBytes>>30)
	case s.primary() == lib.SQLITE_FULL:
		return fail(StateFull, "delete something and run VACUUM, or raise the quota with 'trivet database quota'", "the database would exceed its quota of %d bytes", w.quota*pageSize)
	}
	return err
}

// withTimeout returns a statement's context with a time limit.
func (d *Database) withTimeout(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	if d.tables != nil { // Go code may block on Done
		return context.WithTimeout(ctx, most)
	}
	return withPolledTimeout(ctx, most), func() {}
}
