package engine

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/dbfiles"
	"trivet/internal/storage/sqliteos"
)

const (
	// checkpointRounds limits the checkpoints of a file that run concurrently with the writer. The
	// rest is copied while the writer waits.
	checkpointRounds = 6
	// checkpointRest is the number of pages that may be left for that last step.
	checkpointRest = 200
	// checkpointEvery is the longest interval between checkpoints.
	checkpointEvery = 30 * time.Second
	// walKept is the size above which a WAL file is truncated instead of being reused. A start after
	// a crash rewrites the whole file.
	walKept = 4 * checkpointBytes
	// checkpointFrames is checkpointBytes in pages.
	checkpointFrames = checkpointBytes / 4096
	// readersTimeout is how long the writer may wait for overlapping readers to leave a WAL.
	readersTimeout = 200 * time.Millisecond
)

// RequestCheckpoint makes the next checkpoint start now, and does not wait for it.
func (e *Engine) RequestCheckpoint() { e.machine.wakeCheckpointer() }

func (m *Machine) wakeCheckpointer() {
	select {
	case m.checkpoint <- struct{}{}:
	default:
	}
}

// checkpointer copies the WAL files into the databases in the background, so that no commit waits
// for it and the WAL files stay small.
func (e *Engine) checkpointer(ctx context.Context) {
	tick := time.NewTicker(checkpointEvery)
	defer tick.Stop()

	// Record what start-up has verified, so that the next start can skip it.
	if err := e.machine.noteDurable(); err != nil {
		e.cfg.Logger.Warn("cannot record the databases as durable; the next start will check more of them", "error", err)
	}

	reclaimed := true
	e.machine.collected.Store(true) // perhaps, before the start
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-e.machine.checkpoint:
		}

		if e.machine.reclaimDue.Swap(false) || e.cfg.Short() || e.cfg.Filling() && e.machine.collected.Swap(false) {
			reclaimed = false
		}

		err := e.machine.copyWAL(ctx)
		if err == nil {
			if !reclaimed {
				reclaimed, err = e.machine.reclaim()
			}
			err = errors.Join(err, e.machine.noteDurable()) // may need the space that reclaim frees
		}
		if err != nil {
			e.cfg.Logger.Warn("checkpoint failed; retrying", "error", err)
		}
	}
}

// copyWAL checkpoints the changed files. Most pages are copied and synced while the writer runs.
// The rest are copied with the writer and the users' statements paused, so that SQLite can reset
// the WAL.
func (m *Machine) copyWAL(ctx context.Context) (err error) {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	defer func() { m.disk.Lost(err) }()

	if err := m.fail("storage.checkpoint.before"); err != nil {
		return err
	}

	m.written.Store(0)
	m.mu.Lock()
	if err := m.reopen(); err != nil {
		m.mu.Unlock()
		return err
	}

	changed, _ := m.files.databases.Unsynced()
	long := m.files.databases.LongWALs()
	for _, id := range long { // a WAL may be synced without having been copied
		if path := filepath.Join(m.files.dir, dbfiles.Name(id)); !slices.Contains(changed, path) {
			changed = append(changed, path)
		}
	}

	paths := append(append(m.files.packs.unsynced(), changed...), mailFile(m.files.dir))
	m.mu.Unlock()

	var errs []error
	for _, p := range paths { // a damaged file must not hold up the others
		pause := m.pacer(ctx)
		if slices.Contains(changed, p) { // a large transaction waits for the checkpoint of its database
			pause = func() {}
		}

		if err := m.checkpointBeside(p, pause); err != nil {
			if m.disk.Lost(err) {
				return err
			}
			errs = append(errs, fmt.Errorf("%s: %w", filepath.Base(p), err))
		}
	}

	for _, s := range m.sessions {
		defer s.Hold(long)()
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if err := m.reopen(); err != nil {
		return err
	}

	for _, c := range []*Conn{m.files.packs.current, m.files.mail} {
		if err := c.finishCheckpoint(); err != nil {
			return err
		}
	}

	errs = append(errs, m.files.databases.Checkpoint(long), m.fail("storage.checkpoint.after"))
	return errors.Join(errs...)
}

// finishCheckpoint copies the rest of the WAL, and truncates the file if it has grown large, as it
// does during an import or behind a long read.
func (c *Conn) finishCheckpoint() error {
	frames, copied, err := c.checkpoint()
	if err == nil && frames > checkpointFrames*3/2 && frames-copied < checkpointFrames/2 {
		// The WAL may have missed a restart, and no reader is far behind.
		err = c.outwaitReaders()
	}

	if err == nil && walSize(c.path) > walKept {
		return c.emptyWAL()
	}
	return err
}

// outwaitReaders waits briefly for the WAL's readers, so that the next commit restarts it. While the writer is
// paused, new readers need no WAL once it is copied. The file keeps its size, because overwriting is cheaper
// than appending.
func (c *Conn) outwaitReaders() error {
	c.db.SetBusyTimeout(0)
	defer c.db.SetBusyTimeout(busyTimeout)

	for began := time.Now(); time.Since(began) < readersTimeout; time.Sleep(time.Millisecond) {
		var busy bool
		_, err := c.Row("PRAGMA wal_checkpoint(RESTART)", func(st *sqlite.Stmt) { busy = st.ColumnBool(0) })
		if err != nil || !busy {
			return err
		}
	}
	return nil
}

// checkpointBeside checkpoints a file concurrently with the writer, until little is left. It calls pause between steps.
func (m *Machine) checkpointBeside(path string, pause func()) error {
	c, err := openConn(path, sqlite.OpenReadWrite)
	if err != nil {
		return err
	}

	// Each round misses what was written during it, which is little only if the round was short.
	for round, copied := 0, 0; round < checkpointRounds; round++ {
		if err = m.writeBackNewFrames(c, pause); err != nil {
			break
		}

		before, frames := copied, 0
		end := sqliteos.Pace(path, pause)
		frames, copied, err = c.checkpoint()
		end()
		if err != nil || frames-before < checkpointRest {
			break
		}
	}

	if m.disk.Lost(err) {
		return err // closing the file would retry the failed fsync
	}
	return errors.Join(err, c.close())
}

// writeBackNewFrames flushes the part of a WAL that is not copied yet, with pauses, and then what was added meanwhile.
func (m *Machine) writeBackNewFrames(c *Conn, pause func()) error {
	const frameBytes = 24 + 4096
	var frames, copied int64
	_, err := c.Row("PRAGMA wal_checkpoint(NOOP)", func(st *sqlite.Stmt) { frames, copied = st.ColumnInt64(1), st.ColumnInt64(2) })
	if err != nil {
		return err
	}

	if err := m.disk.WriteBackRange(c.path, max(copied, 0)*frameBytes, frames*frameBytes, pause); err != nil {
		return err
	}
	return m.disk.WriteBack(c.path)
}

// checkpoint runs a passive checkpoint. It returns the number of pages in the WAL at the start, and
// how many of them are now copied.
func (c *Conn) checkpoint() (frames, copied int, err error) {
	_, err = c.Row("PRAGMA wal_checkpoint(PASSIVE)", func(st *sqlite.Stmt) {
		frames, copied = st.ColumnInt(1), st.ColumnInt(2)
	})
	return frames, copied, err
}
