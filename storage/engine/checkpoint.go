package engine

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"zombiezen.com/go/sqlite"
)

const (
	// checkpointRounds bounds how often a file is checkpointed beside the writer before the rest is
	// done while the writer waits.
	checkpointRounds = 6
	// checkpointRest is how many pages may be left to that.
	checkpointRest = 200
	// longWAL is the size from which the writers of a users' database wait for a moment, so that
	// its WAL can start anew: under a steady load there is always a transaction that still reads
	// it.
	longWAL = 16 << 20
	// checkpointEvery is how long a change stays in the WAL files at the longest.
	checkpointEvery = 30 * time.Second
)

// checkpointer copies the WAL files into the databases in the background, so that no commit waits
// for it and the WAL files stay small.
func (e *Engine) checkpointer(ctx context.Context) {
	tick := time.NewTicker(checkpointEvery)
	defer tick.Stop()
	// what the start has looked at, the next one need not
	if err := e.machine.noteDurable(); err != nil {
		e.cfg.Logger.Warn("the next start looks at more databases", "error", err)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-e.machine.checkpoint:
		}
		err := e.machine.copyWAL()
		if err == nil {
			err = e.machine.noteDurable()
		}
		if err == nil && e.cfg.Short() {
			err = e.machine.giveBack()
		}
		if err != nil {
			e.cfg.Logger.Warn("checkpoint failed; it is tried again", "error", err)
		}
	}
}

// copyWAL checkpoints the files that grow. The bulk is copied and synced beside the running writer;
// the little that came meanwhile while the writer waits, so that SQLite can start the WAL anew. The
// users' statements are kept off their databases meanwhile.
func (m *Machine) copyWAL() (err error) {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	defer func() { m.disk.lost(err) }()
	if err := m.fail("storage.checkpoint.before"); err != nil {
		return err
	}
	m.written.Store(0)
	m.mu.Lock()
	if err := m.reopen(); err != nil {
		m.mu.Unlock()
		return err
	}
	changed, _ := m.files.databases.changed()
	long := m.files.databases.long()
	paths := append(append(m.files.packs.unsynced(), changed...), mailFile(m.files.dir))
	m.mu.Unlock()
	var errs []error
	for _, p := range paths { // one that is damaged must not hold up the others
		if err := m.checkpointBeside(p); err != nil {
			if m.disk.lost(err) {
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
		if _, _, err := c.checkpoint(); err != nil {
			return err
		}
	}
	errs = append(errs, m.files.databases.checkpoint(long), m.fail("storage.checkpoint.after"))
	return errors.Join(errs...)
}

// checkpointBeside copies a WAL file until the writer has added little since.
func (m *Machine) checkpointBeside(path string) error {
	c, err := openConn(path, sqlite.OpenReadWrite)
	if err != nil {
		return err
	}
	// A round knows nothing of what came while it ran; that is little only if it was short.
	for round, copied := 0, 0; round < checkpointRounds; round++ {
		if err = m.disk.writeBack(path); err != nil {
			break
		}
		before, frames := copied, 0
		if frames, copied, err = c.checkpoint(); err != nil || frames-before < checkpointRest {
			break
		}
	}
	if m.disk.lost(err) {
		return err // closing the file would do it again
	}
	return errors.Join(err, c.close())
}

// checkpoint copies as much of the WAL as nobody reads, without waiting for anybody, and returns
// how many pages it had when that began, and how many of them are copied by now.
func (c *Conn) checkpoint() (frames, copied int, err error) {
	_, err = c.Row("PRAGMA wal_checkpoint(PASSIVE)", func(st *sqlite.Stmt) {
		frames, copied = st.ColumnInt(1), st.ColumnInt(2)
	})
	return frames, copied, err
}
