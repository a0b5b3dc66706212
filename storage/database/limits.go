package database

import (
	"cmp"
	"context"
	"math"
	"sync/atomic"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/base/footprint"
)

// Limits bound the resources of one client. Zero values select the defaults, with which a
// transaction may have any size.
type Limits struct {
	ReadTime        time.Duration // of a read statement, including sending its rows
	WriteTime       time.Duration // of an autocommit write or batch
	TransactionTime time.Duration // of a transaction from its first statement to COMMIT
	IdleTime        time.Duration // between two statements of a transaction
	ResultBytes     int64         // of the rows of a read statement
	ReturnBytes     int64         // of the rows of a write statement, which are buffered until it is replicated
	RowsChanged     int64         // by a transaction
	EffectBytes     int64         // of the pages that a transaction changes
}

// The defaults. If a zero value selects them, they yield to large transactions: a write gets more time
// in a larger database, DefaultTransactionTime counts from the last write, DefaultEffectBytes does not
// apply, and DefaultRowsChanged applies only if EffectBytes is set.
const (
	DefaultReadTime        = time.Minute
	DefaultWriteTime       = 10 * time.Second
	DefaultTransactionTime = 5 * time.Minute
	DefaultIdleTime        = time.Minute
	DefaultResultBytes     = 1 << 30
	DefaultReturnBytes     = 16 << 20
	DefaultRowsChanged     = 10_000_000
	DefaultEffectBytes     = 64 << 20
	// DefaultBudget limits the bytes of changed pages that all transactions of a node hold in
	// memory. The rest goes to disk.
	DefaultBudget = 256 << 20
)

// longestTransaction is the default time limit of a transaction that keeps writing.
const longestTransaction = 6 * time.Hour

// orDefault fills in the zero values.
func (l Limits) orDefault() Limits {
	l.ReadTime = cmp.Or(l.ReadTime, DefaultReadTime)
	l.WriteTime = cmp.Or(l.WriteTime, DefaultWriteTime)
	l.TransactionTime = cmp.Or(l.TransactionTime, longestTransaction)
	l.IdleTime = cmp.Or(l.IdleTime, DefaultIdleTime)
	l.ResultBytes = cmp.Or(l.ResultBytes, DefaultResultBytes)
	l.ReturnBytes = cmp.Or(l.ReturnBytes, DefaultReturnBytes)

	if l.EffectBytes == 0 {
		l.EffectBytes = MaxBytes
		l.RowsChanged = cmp.Or(l.RowsChanged, math.MaxInt64)
	}

	l.RowsChanged = cmp.Or(l.RowsChanged, DefaultRowsChanged)
	return l
}

// pageTime is the time that each page of a database adds to a default time limit.
const pageTime = 10 * time.Millisecond

// growthTime is the most time that a statement gains by the pages that it adds itself.
const growthTime = 2 * time.Minute

// extraTime returns how much a default time limit grows for a statement that began with some pages.
func (w *workspace) extraTime(initial uint32) time.Duration {
	added := max(w.overlay.Pages(), initial) - initial
	return time.Duration(initial)*pageTime + min(time.Duration(added)*pageTime, growthTime)
}

// withStatementTime returns a context with the time limit of a statement in a transaction.
func (w *workspace) withStatementTime(ctx context.Context) context.Context {
	return w.withTime(ctx, w.d.engine.configured.ReadTime, w.d.engine.Limits.ReadTime, math.MaxInt64)
}

// withWriteTime returns a context with the time limit of an autocommit write.
func (w *workspace) withWriteTime(ctx context.Context) context.Context {
	given, limits := w.d.engine.configured, w.d.engine.Limits
	// The default does not grow beyond the other limits.
	longest := min(cmp.Or(given.ReadTime, longestTransaction), limits.TransactionTime)
	return w.withTime(ctx, given.WriteTime, limits.WriteTime, max(longest-limits.WriteTime, 0))
}

// withTime returns a context that ends after limit. Unless that was given, it grows with the database,
// so that it stops a runaway statement but not one that loads or rewrites much data.
func (w *workspace) withTime(ctx context.Context, given, limit, mostExtra time.Duration) context.Context {
	if given != 0 {
		return withPolledTimeout(ctx, limit)
	}
	initial := w.overlay.Pages()
	return withExtendedTimeout(ctx, limit, func() time.Duration { return min(w.extraTime(initial), mostExtra) })
}

// MaxStatement is the maximum length of a statement in bytes.
const MaxStatement = 1 << 20

// libraryLimits are SQLite's limits on client connections; see https://www.sqlite.org/limits.html.
var libraryLimits = [...]struct{ limit, value int32 }{
	{lib.SQLITE_LIMIT_LENGTH, 32 << 20},
	{lib.SQLITE_LIMIT_SQL_LENGTH, MaxStatement},
	{lib.SQLITE_LIMIT_EXPR_DEPTH, 500},
	{lib.SQLITE_LIMIT_COMPOUND_SELECT, 500},
	{lib.SQLITE_LIMIT_FUNCTION_ARG, 127},
	{lib.SQLITE_LIMIT_ATTACHED, 1}, // VACUUM needs one
	{lib.SQLITE_LIMIT_LIKE_PATTERN_LENGTH, 1000},
	{lib.SQLITE_LIMIT_VARIABLE_NUMBER, 32766},
	{lib.SQLITE_LIMIT_TRIGGER_DEPTH, 100},
	{lib.SQLITE_LIMIT_WORKER_THREADS, 0},
}

// Budget limits memory that several users share, such as all overlays of a node. It is safe for
// concurrent use.
type Budget struct {
	maxBytes int64
	used     atomic.Int64
}

// NewBudget returns a budget of the given size in bytes. 0 selects [DefaultBudget].
func NewBudget(most int64) *Budget {
	most = cmp.Or(most, DefaultBudget)
	return &Budget{maxBytes: most}
}

func (b *Budget) take(n int64) bool {
	if b.used.Add(n) > b.maxBytes {
		b.used.Add(-n)
		return false
	}
	return true
}

// alwaysInMemory is how much temporary data a budget keeps off the disk, however little memory the node has.
const alwaysInMemory = 16 << 20

// takeSpare is like take for data that can also go to disk.
func (b *Budget) takeSpare(n int64) bool {
	return (b.Used() < alwaysInMemory || !footprint.Tight()) && b.take(n)
}

func (b *Budget) give(n int64) { b.used.Add(-n) }

// Used returns the number of bytes in use.
func (b *Budget) Used() int64 { return b.used.Load() }
