package engine

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"trivet/storage/database"
)

// BehindCopy describes this node's copy of a database after a change could not be written to it.
// The log has moved on, so it must be replaced by another node's copy, or the database rolled back
// to it.
type BehindCopy struct {
	Version, Index uint64 // of the file; 0 if it is unreadable
	Pages          uint32
	Reason         string
}

// copyFault is an error in one database's file. It stops neither the log nor the node.
type copyFault struct {
	id    int64
	cause error
}

func (f *copyFault) Error() string { return databaseFileName(f.id) + ": " + f.cause.Error() }

func (f *copyFault) Unwrap() error { return f.cause }

// faultOf wraps err as a copyFault, unless it is a full disk or a failed fsync, which affect the
// whole node.
func faultOf(id int64, err error) error {
	if err == nil || IsDiskFull(err) || database.IsFailedFsync(err) {
		return err
	}
	return &copyFault{id, err}
}

// behindMark is the suffix of the file that marks a copy as behind and holds the reason.
const behindMark = ".behind"

// markBehind durably marks the copy of a database as behind.
func (d *databases) markBehind(id int64, reason string) error {
	d.forget(id) // rolls back what was not committed
	path := d.path(id) + behindMark
	if err := os.WriteFile(path, []byte(reason), 0o600); err != nil {
		return err
	}
	if err := errors.Join(d.disk.sync(path), d.disk.sync(d.folder())); err != nil {
		return err
	}
	d.behind[id] = d.measure(id, reason)
	return nil
}

// readMark loads a mark at start-up.
func (d *databases) readMark(id int64) error {
	reason, err := os.ReadFile(d.path(id) + behindMark)
	d.behind[id] = d.measure(id, string(reason))
	return err
}

// forget closes the file of a database.
func (d *databases) forget(id int64) {
	if f := d.files[id]; f != nil {
		// Only a failed fsync matters here: the file is reopened before it is used again.
		d.disk.lost(f.Close())
	}
	delete(d.files, id)
	delete(d.touched, id)
	delete(d.unsynced, id)
}

// measure reads the position of a copy that is behind.
func (d *databases) measure(id int64, reason string) BehindCopy {
	c := BehindCopy{Reason: reason}
	f, err := database.OpenFile(d.path(id))
	if err != nil {
		return c
	}
	c.Version, c.Index, c.Pages = f.Version(), f.Index(), f.Pages()
	_ = f.Close() // it was only read
	return c
}

// rejoin clears the mark if the copy now matches mail.db, because it was replaced or the database
// was rolled back to it. changed is the last command that changed the database.
func (d *databases) rejoin(id int64, changed, applied uint64) (bool, error) {
	c := d.measure(id, d.behind[id].Reason)
	if c.Index == 0 || c.Index != changed && c.Index <= applied {
		d.behind[id] = c
		return false, nil
	}
	// The file and mail.db must be durable before the mark is removed.
	if err := errors.Join(d.disk.wal(d.path(id)), d.disk.wal(mailFile(d.stateDir))); err != nil {
		return false, err
	}
	if err := errors.Join(removeIfThere(d.path(id)+behindMark),
		d.disk.sync(d.folder())); err != nil {
		return false, err
	}
	delete(d.behind, id)
	return true, nil
}

// setBack handles the rollback of a database to the command c.Was. A copy that is ahead of that has
// changes which the cluster gave up, and is deleted.
func (d *databases) setBack(index uint64, c DatabaseChange) error {
	if _, behind := d.behind[c.ID]; behind {
		return nil // see rejoin
	}
	f, err := d.file(c.ID)
	if err == nil && (f.Index() == c.Was || f.Index() > index) {
		return nil
	}
	if err := d.markBehind(c.ID, "the other nodes have set this database back"); err != nil {
		return err
	}
	d.behind[c.ID] = BehindCopy{Reason: d.behind[c.ID].Reason}
	return removeDatabase(d.path(c.ID))
}

// changeDatabases applies a command's changes to the files, and reports whether all were written.
func (b *batch) changeDatabases(index uint64, changes []DatabaseChange) (taken bool, err error) {
	d := b.m.files.databases
	taken = true
	for _, c := range changes {
		if c.Effect != nil {
			b.written += c.Effect.Written()
		}
		err := d.change(index, c)
		if err == nil && b.savepoints {
			err = d.settle(c.ID, index)
		}
		if err := b.isolate(index, err); err != nil {
			return false, err
		}
		_, behind := d.behind[c.ID]
		if behind && c.Was != 0 {
			b.m.noteBehind() // the copy may be current again
		}
		taken = taken && !(behind && c.Effect != nil)
	}
	return taken, nil
}

// isolate marks a copy as behind if err is its copyFault, so that the log can continue. It does so
// only when the batch commits each command separately, so the file contains all earlier ones.
func (b *batch) isolate(index uint64, err error) error {
	var fault *copyFault
	if !b.savepoints || !errors.As(err, &fault) {
		return err
	}
	b.m.log.Error("cannot write to this node's copy of a database; fetching another copy",
		"database", fault.id, "index", index, "error", fault.cause)
	reason := "a change could not be written: " + reasonOf(fault.cause)
	if err := b.m.files.databases.markBehind(fault.id, reason); err != nil {
		return err
	}
	b.m.noteBehind()
	return nil
}

// markUnreadable marks a copy as behind after a reader failed to open it, so that a retry succeeds
// with the remaining databases.
func (m *Machine) markUnreadable(id int64, err error) {
	var fault *copyFault
	if errors.Is(err, errReplaced) || !errors.As(faultOf(id, err), &fault) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.files.databases
	if _, behind := d.behind[id]; behind || m.reopen() != nil {
		return
	}
	if err := d.markBehind(id, "the file could not be opened: "+reasonOf(err)); err != nil {
		m.log.Error("a database cannot be read", "database", id, "error", err)
	}
	m.noteBehind()
}

// reasonOf returns the text of an error without file paths, for showing to users.
func reasonOf(err error) string {
	var at *fs.PathError
	if errors.As(err, &at) {
		err = at.Err
	}
	return err.Error()
}

// errNotTaken is the answer to a change that could not be written to this node's copy.
var errNotTaken = Fail("change a database", KindUnknown, "this node could not write it; "+
	"check whether it took effect once 'trivet database list' has no note on the database")

// BehindChanged is the topic for changes of [Machine.BehindCopies].
const BehindChanged Topic = "copies behind"

// noteBehind publishes the set of copies that are behind. The caller holds mu.
func (m *Machine) noteBehind() {
	behind := maps.Clone(m.files.databases.behind)
	m.behind.Store(&behind)
	m.notify(BehindChanged)
}

// BehindCopies returns the copies that were behind after the last batch, by database ID.
func (m *Machine) BehindCopies() map[int64]BehindCopy {
	if behind := m.behind.Load(); behind != nil {
		return *behind
	}
	return nil
}

// markMissing marks as behind the databases that a snapshot lacks, because its sender had no intact
// copy. This node's own files of them are kept, since they may be the newest.
func (m *Machine) markMissing(incoming string) error {
	c, err := openReader(mailFile(incoming))
	if err != nil {
		return err
	}
	defer c.close()
	ids, err := databaseIDs(c)
	for _, id := range ids {
		path := filepath.Join(incoming, databaseFileName(id))
		if _, missing := os.Stat(path); err != nil || missing == nil {
			continue
		}
		own := filepath.Join(m.dir, databaseFileName(id))
		for _, suffix := range []string{"", "-wal"} {
			if e := linkOrCopy(own+suffix, path+suffix); !errors.Is(e, os.ErrNotExist) {
				err = errors.Join(err, e)
			}
		}
		const reason = "it was missing from the received snapshot"
		err = errors.Join(err, os.WriteFile(path+behindMark, []byte(reason), 0o600),
			m.disk.sync(path+behindMark))
	}
	return err
}
