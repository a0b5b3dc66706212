package engine

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/statedir"
)

// Scrub rewrites this node's mail.db and packs, so that no deleted data remains in free pages,
// unused parts of pages or WAL files. Commands wait while a file is rewritten.
func (e *Engine) Scrub(ctx context.Context) error {
	var sealed []int64
	var used usedChunks
	err := e.machine.rewriting(func(f *files) error {
		sealed = f.packs.sealed()
		if err := used.read(f.mail); err != nil {
			return err
		}
		if err := used.scrub(f.packs.current); err != nil {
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
			if err = used.scrub(c); e.machine.disk.Lost(err) {
				return err // closing would sync again, and delete the WAL if that seems to work
			}
			return errors.Join(err, c.close())
		})
	}

	if err == nil {
		err = os.RemoveAll(filepath.Join(e.cfg.Dir, statedir.Damaged))
	}
	return ReadError("rewrite the files", err)
}

// usedChunks lists the chunks that mail.db names. A pack that is older than mail.db, from a backup or
// another node, can have others.
type usedChunks struct {
	ids   []int64 // ascending
	below int64   // later chunks are not listed
}

func (u *usedChunks) read(mail *Conn) error {
	applied, err := ReadApplied(mail)
	if err != nil {
		return err
	}

	u.below = FirstID(applied + 1)
	err = mail.Rows("SELECT id, chunks FROM message UNION ALL SELECT chunk, NULL FROM part",
		func(st *sqlite.Stmt) bool {
			u.ids = append(u.ids, decodeChunks(st.ColumnInt64(0), ColumnBytes(st, 1))...)
			return true
		})

	slices.Sort(u.ids)
	return err
}

// scrub deletes the unused chunks of a pack, and rewrites it.
func (u *usedChunks) scrub(pack *Conn) error {
	var unused []int64
	err := pack.Rows("SELECT id FROM chunk WHERE id < ?", func(st *sqlite.Stmt) bool {
		if _, used := slices.BinarySearch(u.ids, st.ColumnInt64(0)); !used {
			unused = append(unused, st.ColumnInt64(0))
		}
		return true
	}, u.below)
	if err != nil {
		return err
	}

	if len(unused) > 0 {
		// The newest chunk may be the only record of the pack's last command; see packs.use.
		index := slices.Max(unused) / IDsPerCommand
		if _, err := pack.Exec(`UPDATE applied SET "index" = max("index", ?)`, index); err != nil {
			return err
		}
	}

	if err := dropChunks(pack, unused); err != nil {
		return err
	}
	return pack.vacuum()
}

// rewriting is like writing, and also excludes concurrent fsyncs: of two at once, only one may be
// told of a failure.
func (m *Machine) rewriting(do func(*files) error) error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	return m.writing(do)
}

// vacuum rewrites the database and truncates its WAL, so that neither keeps deleted data. It fails
// with KindUnavailable if a reader still uses the WAL.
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
