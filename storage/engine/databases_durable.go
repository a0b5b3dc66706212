package engine

import (
	"errors"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
)

// listed is the catalogue's record of a database.
type listed struct {
	version uint64
	dropped bool
	suspect bool // changed since all databases were last durable
}

// catalogue reads the list of databases from mail.db.
func (d *databases) catalogue(mail *Conn) (map[int64]listed, error) {
	if _, err := mail.Row("SELECT databases FROM applied",
		func(st *sqlite.Stmt) { d.durable = uint64(st.ColumnInt64(0)) }); err != nil {
		return nil, err
	}
	all := map[int64]listed{}
	return all, mail.Rows("SELECT id, version, dropped, changed FROM database",
		func(st *sqlite.Stmt) bool {
			changed := uint64(st.ColumnInt64(3))
			all[st.ColumnInt64(0)] = listed{uint64(st.ColumnInt64(1)), st.ColumnInt64(2) != 0,
				changed > d.durable}
			d.changedBy = max(d.changedBy, changed)
			return true
		})
}

// compare checks whether a file is older than the catalogue's version, and lowers cut if so.
func (d *databases) compare(id int64, version uint64) error {
	f, err := database.OpenFile(d.path(id))
	var fault *copyFault
	if err = faultOf(id, err); errors.As(err, &fault) {
		return d.markBehind(id, "the file could not be opened: "+reasonOf(fault.cause))
	}
	if err != nil {
		return err
	}
	if f.Version() < version && (d.cut == 0 || f.Index() < d.cut) {
		d.cut = max(f.Index(), 1)
	}
	d.unsynced[id] = f.Index() // a killed process may not have synced it
	return f.Close()
}

// noteDurable syncs the users' databases and records that in mail.db, if any has changed since the
// last call.
func (m *Machine) noteDurable() error {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	m.mu.Lock()
	if err := m.reopen(); err != nil {
		m.mu.Unlock()
		return err
	}
	d, index := m.files.databases, m.applied.Load()
	changed, synced := d.changed()
	needed := d.changedBy > d.durable
	m.mu.Unlock()
	if !needed {
		return nil
	}
	for _, p := range changed {
		if err := m.disk.wal(p); err != nil {
			return fmt.Errorf("make databases durable: %w", err)
		}
	}
	return m.writing(func(f *files) error {
		if f.databases != d {
			return nil // the state was replaced meanwhile
		}
		if err := m.disk.check(); err != nil {
			return err // the kernel reports a failed fsync only once, perhaps to a batch
		}
		synced()
		_, err := f.mail.Exec("UPDATE applied SET databases = ?", int64(index))
		if err == nil {
			d.durable = index
		}
		return err
	})
}
