package engine

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"zombiezen.com/go/sqlite"
)

// Scrub rewrites this node's mail.db and packs, so that no deleted data remains in free pages,
// unused parts of pages or WAL files. Commands wait while a file is rewritten.
func (e *Engine) Scrub(ctx context.Context) error {
	var sealed []int64
	err := e.machine.rewriting(func(f *files) error {
		sealed = f.packs.sealed()
		if err := f.packs.current.vacuum(); err != nil {
			return err
		}
		return f.mail.vacuum()
	})
	for _, id := range sealed {
		if err = errors.Join(err, ctx.Err()); err != nil {
			break
		}
		err = e.machine.rewriting(func(f *files) error {
			c, err := openWriter(f.packs.path(id))
			if err != nil {
				return err
			}
			if err = c.vacuum(); e.machine.disk.Lost(err) {
				return err // closing would sync again, and delete the WAL if that seems to work
			}
			return errors.Join(err, c.close())
		})
	}
	if err == nil {
		err = os.RemoveAll(filepath.Join(e.cfg.Dir, damagedState))
	}
	return ReadError("rewrite the files", err)
}

// rewriting is like writing, and also excludes concurrent fsyncs: of two at once, only one may be
// told of a failure.
func (m *Machine) rewriting(do func(*files) error) error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	return m.writing(do)
}

func (c *Conn) vacuum() error {
	err := errors.Join(c.script("PRAGMA temp_store=FILE"), c.script("VACUUM"),
		c.script("PRAGMA temp_store=MEMORY"))
	if err != nil {
		return err
	}
	busy := false
	_, err = c.Row("PRAGMA wal_checkpoint(TRUNCATE)", func(st *sqlite.Stmt) {
		busy = st.ColumnBool(0)
	})
	if err == nil && busy {
		err = Fail("rewrite the files", KindUnavailable,
			"a backup or a check is reading them; try again when it has ended")
	}
	return err
}
