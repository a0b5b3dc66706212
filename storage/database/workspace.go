package database

import (
	"context"
	"errors"

	"trivet/internal/storage/pages"
	"trivet/internal/storage/spill"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/precondition"
)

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

// workspace returns a pooled workspace or a new one. The caller must place it on a current state before
// using it.
func (d *Database) workspace() (*workspace, error) {
	d.mu.Lock()
	idle, pooled := d.engine.idle.take(d, is[*workspace]).(*workspace)
	generation := d.generation
	d.mu.Unlock()

	if pooled {
		return idle, nil
	}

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
	w.space = d.engine.sorts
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
	reusable = reusable && !w.d.closed && w.d.generation == w.generation
	if reusable {
		w.d.engine.idle.put(w.d, w)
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
// It also resets the foreign keys, applies the quota and restarts the capture of rows for the feed.
func (w *workspace) placeOn(base pages.Source, moved bool) error {
	w.overlay.Rebase(base, int(w.d.engine.Limits.EffectBytes/pageSize), moved)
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
//
// A tainted workspace is closed, since SQLite might have cached a schema that never existed.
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
		return fail(StateTooLong, "raise the setting sql-effect-size, or change less in one transaction",
			"the transaction changes more than %d MiB", w.d.engine.Limits.EffectBytes>>20)
	case s.primary() == lib.SQLITE_FULL && refused != nil:
		return noSpace(refused)
	case s.primary() == lib.SQLITE_FULL && w.quota == maxPages:
		return fail(StateFull, "delete something, or keep part of it in another database", "the database would exceed %d GiB, the maximum size of a database", MaxBytes>>30)
	case s.primary() == lib.SQLITE_FULL:
		return fail(StateFull, "delete something and run VACUUM, or raise the quota with 'trivet database quota'", "the database would exceed its quota of %d bytes", w.quota*pageSize)
	}
	return err
}

// resetForReuse releases the resources of the last transaction, and reports whether the workspace can be
// reused.
func (w *workspace) resetForReuse() bool {
	w.overlay.Rebase(pages.Empty{}, 0, false)
	return !w.tainted && !w.inTransaction() && w.snap.end() == nil && !w.heap.isBorrowing()
}

// stale reports whether the database's file was replaced or closed after the workspace was opened.
func (w *workspace) stale() bool { return w.d.replacedSince(w.generation) }
