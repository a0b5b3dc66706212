package engine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"trivet/storage/database"
)

// databases are the files of the users' databases. The machine changes them under its mutex. The
// header of each file records the last effect that it contains.
type databases struct {
	stateDir string
	disk     *disk
	files    map[int64]*database.File // opened when first changed
	touched  map[int64]bool           // changed in the current batch
	purged   []int64                  // to be deleted when the batch commits
	unsynced map[int64]uint64         // the last command of each file that is not yet durable
	// cut is the last command that all files contain, if a power cut left some of them behind
	// mail.db; otherwise 0.
	cut       uint64
	behind    map[int64]BehindCopy // copies that replaying the log cannot bring up to date
	changedBy uint64               // the last command that changed any database
	// durable is the index up to which mail.db records all databases as durable.
	durable uint64
	frozen  freezer
}

// openDatabaseFiles limits the databases that are kept open for writing.
const openDatabaseFiles = 128

func databaseFileName(id int64) string { return fmt.Sprintf("databases/%d.db", id) }

// DatabasePath returns the path of a user's database file.
func (e *Engine) DatabasePath(id int64) string {
	return filepath.Join(e.machine.dir, databaseFileName(id))
}

func (d *databases) path(id int64) string { return filepath.Join(d.stateDir, databaseFileName(id)) }

func (d *databases) folder() string { return filepath.Join(d.stateDir, "databases") }

// openDatabases checks the files against the catalogue. It opens only those that were changed since
// all were last durable.
func openDatabases(stateDir string, mail *Conn, disk *disk) (*databases, error) {
	d := &databases{stateDir: stateDir, disk: disk, files: map[int64]*database.File{},
		touched: map[int64]bool{}, unsynced: map[int64]uint64{}, behind: map[int64]BehindCopy{}}
	all, err := d.catalogue(mail)
	if err != nil {
		return nil, err
	}
	there, err := d.sweep(all)
	if err != nil {
		return nil, err
	}
	for id, one := range all {
		_, marked := d.behind[id]
		switch {
		case marked:
			err = d.readMark(id)
		// A purged database reappears in the catalogue if a power cut undoes the purge in mail.db
		// only.
		case !there[id] && !one.dropped:
			err = d.markBehind(id, "the file is missing")
		case there[id] && one.suspect:
			err = d.compare(id, one.version)
		}
		if err != nil {
			return nil, err
		}
	}
	return d, nil
}

// sweep deletes files that a crash left without a catalogue entry, and returns the databases whose
// file exists.
func (d *databases) sweep(known map[int64]listed) (there map[int64]bool, err error) {
	entries, err := os.ReadDir(filepath.Join(d.stateDir, "databases"))
	if err != nil {
		return nil, err
	}
	there = map[int64]bool{}
	for _, e := range entries {
		base, suffix, _ := strings.Cut(e.Name(), ".")
		id, err := strconv.ParseInt(base, 10, 64)
		if err != nil {
			continue
		}
		if _, ok := known[id]; ok {
			there[id] = there[id] || suffix == "db"
			if suffix == "db"+behindMark {
				d.behind[id] = BehindCopy{}
			}
		} else if err := os.Remove(filepath.Join(d.stateDir, "databases", e.Name())); err != nil {
			return nil, err
		}
	}
	return there, nil
}

// applied returns the last command that all files contain, given the last one in mail.db.
func (d *databases) applied(mail uint64) uint64 {
	if d.cut != 0 {
		return min(mail, d.cut)
	}
	return mail
}

func (d *databases) file(id int64) (*database.File, error) {
	if f := d.files[id]; f != nil {
		return f, nil
	}
	if len(d.files) >= openDatabaseFiles {
		if err := d.closeOne(); err != nil {
			return nil, err
		}
	}
	f, err := database.OpenFile(d.path(id))
	if err != nil {
		return nil, err
	}
	d.files[id] = f
	return f, nil
}

// closeOne closes one file that the batch has not touched, if there is one. Closing all at once
// would stall the batch.
func (d *databases) closeOne() error {
	for id, f := range d.files {
		if !d.touched[id] {
			delete(d.files, id)
			return f.Close()
		}
	}
	return nil
}

// fits reports whether a file is at version base and lacks the command at index.
func (d *databases) fits(id int64, index, base uint64) (bool, error) {
	if _, behind := d.behind[id]; behind {
		return false, nil
	}
	f, err := d.file(id)
	if err != nil {
		return false, faultOf(id, err)
	}
	return f.Index() < index && f.Version() == base, nil
}

// change applies a command's change to a file, unless the file already contains it.
func (d *databases) change(index uint64, c DatabaseChange) error {
	d.changedBy = max(d.changedBy, index)
	d.frozen.keep(c.ID)
	switch {
	case c.Synced:
		return d.sync()
	case c.Purged:
		d.purged = append(d.purged, c.ID)
		return nil
	case c.Image != nil:
		if _, err := os.Stat(d.path(c.ID)); err == nil { // this command created it before a crash
			if f, err := d.file(c.ID); err == nil && f.Index() >= index {
				return nil
			}
		}
		if err := database.Create(d.path(c.ID), c.Image, index); err != nil {
			return err
		}
		return d.disk.sync(d.folder())
	case c.Was != 0:
		return d.setBack(index, c)
	}
	if _, behind := d.behind[c.ID]; behind {
		return nil
	}
	f, err := d.file(c.ID)
	if err == nil {
		d.touched[c.ID] = true
		err = d.disk.failpoint("storage.database.apply")
	}
	if err == nil {
		err = f.ApplyEffect(index, c.Base, c.Effect)
	}
	return faultOf(c.ID, err)
}

// settle commits the pending changes of one file.
func (d *databases) settle(id int64, index uint64) error {
	if !d.touched[id] {
		return nil
	}
	if err := d.files[id].Commit(); err != nil {
		return faultOf(id, err)
	}
	d.unsynced[id] = index
	delete(d.touched, id)
	return nil
}

// commit commits the batch in all files.
func (d *databases) commit(index uint64) error {
	if len(d.touched) == 0 {
		return nil
	}
	if err := d.disk.failpoint("storage.database.commit.before"); err != nil {
		return err
	}
	for id := range d.touched {
		if err := d.settle(id, index); err != nil {
			return err
		}
	}
	return d.disk.failpoint("storage.database.commit.after")
}

// committed deletes purged files, once mail.db contains the batch.
func (d *databases) committed(applied uint64) (errs []error) {
	if d.cut != 0 && applied >= d.cut {
		d.cut = 0
	}
	for _, id := range d.purged {
		d.forget(id)
		delete(d.behind, id)
		errs = append(errs, removeDatabase(d.path(id)), removeIfThere(d.path(id)+behindMark))
	}
	d.purged = nil
	return errs
}

func (d *databases) rollback() error {
	var errs []error
	for id := range d.touched {
		if f := d.files[id]; f != nil {
			errs = append(errs, f.Rollback())
		}
	}
	clear(d.touched)
	d.purged = nil
	return errors.Join(errs...)
}

// changed returns the files that are not yet durable, and a function to call after syncing them.
func (d *databases) changed() (paths []string, synced func()) {
	as := map[int64]uint64{}
	for id, index := range d.unsynced {
		paths = append(paths, d.path(id))
		as[id] = index
	}
	return paths, func() {
		for id, index := range as {
			if d.unsynced[id] == index {
				delete(d.unsynced, id)
			}
		}
	}
}

// sync makes all files durable.
func (d *databases) sync() error {
	paths, synced := d.changed()
	for _, p := range paths {
		if err := d.disk.wal(p); err != nil {
			return err
		}
	}
	synced()
	return nil
}

// long returns the databases whose WAL exceeds longWAL.
func (d *databases) long() (ids []int64) {
	for id := range d.files {
		if info, err := os.Stat(d.path(id) + "-wal"); err == nil && info.Size() > longWAL {
			ids = append(ids, id)
		}
	}
	return ids
}

// checkpoint checkpoints all open files, and truncates the WALs of the databases in long if no
// reader prevents it.
func (d *databases) checkpoint(long []int64) error {
	var errs []error
	for id, f := range d.files { // a damaged file must not hold up the others
		errs = append(errs, f.Checkpoint(slices.Contains(long, id)))
	}
	return errors.Join(errs...)
}

func (d *databases) close() error {
	d.frozen.end()
	var errs []error
	for _, f := range d.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}

// DatabaseChange is a change to the file of a user's database. It is made once its command can no
// longer be refused.
type DatabaseChange struct {
	ID     int64
	Image  []byte // content of a new database
	Purged bool
	Synced bool // fsync all files, before data that a replay would need is deleted
	Base   uint64
	Effect *database.Effect
	Was    uint64 // if set, the database is rolled back to the command with this index
}
