package database

import (
	"errors"

	"trivet/internal/storage/pages"
	"trivet/internal/storage/spill"
	"trivet/internal/storage/sqliteos"
)

// stage is an open transaction of a [File] with the first parts of a large effect. It spreads the
// writing over the parts' log entries. It may be discarded at any time, because the parts are stored.
type stage struct {
	key     string
	parts   int
	rivals  int      // parts of other uploads since its last one
	written []uint32 // page numbers
}

// Staged returns the key of the upload whose parts the file has written ahead, or "".
func (f *File) Staged() string { return f.stage.key }

// stageStep is the most parts that one call of Stage writes. It exceeds 1, so that a node that has
// restarted or joined during an upload catches up.
const stageStep = 4

// Stage writes some parts of an effect on version base ahead, without making them visible.
func (f *File) Stage(base uint64, parts pages.Parts) error {
	if err := f.SpareDisk(); err != nil || base != f.version || parts.Key == f.abandonedUpload {
		return err
	}
	if parts.Short && parts.Pages < f.pages { // the space is needed for the parts until the commit
		f.abandonedUpload = parts.Key
		return f.Unstage()
	}
	if f.stage.key != "" && f.stage.key != parts.Key && f.stage.rivals < maxRivals {
		f.stage.rivals++
		return nil
	}

	f.stage.rivals = 0
	return f.writeParts(parts, stageStep)
}

// maxRivals is how many parts of other uploads in a row leave a stage in place. Two uploads would
// otherwise keep discarding each other's work.
const maxRivals = 8

// stageMargin is the disk space that a stage leaves free, so that the log can go on to delete it.
const stageMargin = 24 << 20

// SpareDisk stops writing the current upload ahead if the disk is nearly full.
func (f *File) SpareDisk() error {
	if f.stage.key == "" || spill.Fits(f.path, stageMargin) {
		return nil
	}
	f.abandonedUpload = f.stage.key
	return f.Unstage()
}

// ApplyParts is like [File.ApplyEffect] for an effect that consists of parts and a rest.
func (f *File) ApplyParts(index, base uint64, parts pages.Parts, rest *Effect) error {
	if index <= f.index {
		return nil
	}
	if base != f.version {
		return ErrVersion
	}
	if err := f.writeParts(parts, parts.Count); err != nil {
		return err
	}

	written := f.stage.written
	f.stage = stage{}
	f.noteBegin()

	if err := sqliteos.NoteWrites(f.path, written); err != nil {
		return err
	}
	return f.patch(index, rest)
}

// writeParts adds up to most of the missing parts to the stage. It discards the stage after an error.
func (f *File) writeParts(parts pages.Parts, most int) error {
	if f.stage.key != parts.Key {
		if err := errors.Join(f.Unstage(), f.Commit()); err != nil {
			return err
		}
		if err := f.c.exec("BEGIN IMMEDIATE"); err != nil {
			return err
		}
		f.stage.key = parts.Key
	}

	for range min(parts.Count-f.stage.parts, most) {
		part, err := parts.Load(f.stage.parts)
		if err == nil {
			err = pages.Apply(part, f.scratch[:], f.read, f.writeStaged)
		}
		if err != nil {
			return errors.Join(err, f.Unstage())
		}
		f.stage.parts++
	}
	return nil
}

func (f *File) writeStaged(number uint32, page []byte) error {
	f.stage.written = append(f.stage.written, number)
	return f.write(number, page)
}

// Unstage discards what [File.Stage] has written.
func (f *File) Unstage() error {
	staged := f.stage.key != ""
	f.stage = stage{}
	if !staged {
		return nil
	}

	if f.c.inTransaction() {
		if err := f.c.exec("ROLLBACK"); err != nil {
			return err
		}
	}

	if f.Busy() {
		return nil
	}

	// This returns the disk space at once. After another error, a later checkpoint does.
	if err := f.Checkpoint(true); IsFailedFsync(err) {
		return err
	}
	return nil
}

// maxBacklog is the most pages that a checkpoint may copy while the log waits.
const maxBacklog = 16384

// Busy reports whether [File.Checkpoint] must wait: for an upload to end, or for another connection
// to copy most of a long WAL.
func (f *File) Busy() bool {
	if f.stage.key != "" {
		return true
	}

	var backlog int64
	// The checkpoint reports any error.
	_, _ = f.c.row("PRAGMA wal_checkpoint(NOOP)", func(st *stmt) { backlog = st.int(1) - st.int(2) })
	return backlog > maxBacklog
}
