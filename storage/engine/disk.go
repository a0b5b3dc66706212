package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
)

// disk makes the files of the state durable, and remembers if that has failed.
//
// A failed fsync is not made good by a second one: Linux takes the pages that it could not write
// for clean, reports that once, and the next fsync succeeds without having written them. SQLite
// tries again all the same, at the next checkpoint and whenever a file is closed. So the first
// failure ends this process's work on the files: nothing is applied, checkpointed, closed or called
// durable any more. The log has everything since the last Persist, and the next process begins with
// renewWALs.
type disk struct {
	failpoint func(site string) error
	cause     atomic.Pointer[error]
	failed    chan struct{} // closed with the first
}

func newDisk(failpoint func(string) error) *disk {
	if failpoint == nil {
		failpoint = func(string) error { return nil }
	}
	return &disk{failpoint: failpoint, failed: make(chan struct{})}
}

// check returns what an fsync has failed with, or nil.
func (f *disk) check() error {
	if cause := f.cause.Load(); cause != nil {
		return fmt.Errorf("the disk has lost what was written to it, "+
			"and this node starts anew when it can be written: %w", *cause)
	}
	return nil
}

// lost reports whether an fsync has failed: now, if err is SQLite's word for that, or before.
func (f *disk) lost(err error) bool {
	code := sqlite.ErrCode(err)
	if code == sqlite.ResultIOErrFsync || code == sqlite.ResultIOErrDirFsync ||
		database.IsFailedFsync(err) {
		f.fail(err)
	}
	return f.cause.Load() != nil
}

func (f *disk) fail(err error) {
	if f.cause.CompareAndSwap(nil, &err) {
		close(f.failed)
	}
}

// sync makes a file or the names in a folder durable.
func (f *disk) sync(path string) error {
	if err := f.check(); err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err = f.failpoint("storage.fsync.before"); err == nil {
		err = file.Sync()
	}
	if err == nil {
		err = f.failpoint("storage.fsync.after")
	}
	if err != nil {
		f.fail(err)
	}
	return err
}

// wal makes what was committed to a database durable. Opening the WAL file beside SQLite is safe:
// its locks are on the other two files.
func (f *disk) wal(database string) error {
	err := f.sync(database + "-wal")
	if errors.Is(err, os.ErrNotExist) {
		return nil // checkpointed and closed
	}
	return err
}

// writeBack sends the WAL file of a database to the disk in steps, ahead of an fsync that would
// send all of it at once.
func (f *disk) writeBack(path string) error {
	file, err := os.Open(path + "-wal")
	if err != nil {
		return nil // the fsync will tell whether that matters
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd)
	for offset := int64(0); offset < size; offset += database.WriteBackStep {
		if err := database.WriteBack(int(file.Fd()), offset, database.WriteBackStep); err != nil {
			f.fail(err) // no later fsync is told of it
			return err
		}
	}
	return nil
}

// renewEvery is how long a disk that cannot be written is left alone.
const renewEvery = time.Second

// AwaitRestart returns why this process has to end, when the next one can go on: the state has lost
// what was written to it, and the disk can be written again. Until then the node reads, and takes
// nothing. It returns nil when ctx ends.
func (e *Engine) AwaitRestart(ctx context.Context) error {
	m := e.machine
	select {
	case <-m.disk.failed:
	case <-ctx.Done():
		return nil
	}
	e.cfg.Logger.Error("nothing is changed until this node has started anew", "error",
		m.disk.check())
	for m.renew() != nil {
		select {
		case <-time.After(renewEvery):
		case <-ctx.Done():
			return nil
		}
	}
	return m.disk.check()
}

func (m *Machine) renew() error {
	m.mu.Lock() // nobody writes
	defer m.mu.Unlock()
	return renewWALs(m.dir)
}

// renewWALs makes durable what the WAL files of a state read as, whatever became of the fsyncs
// before. They have all that the databases may lack, also of a checkpoint that failed: SQLite does
// one from the beginning after a restart.
func renewWALs(dir string) error {
	for _, pattern := range []string{"*-wal", "packs/*-wal", "databases/*-wal"} {
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return err
		}
		for _, path := range paths {
			if err := renew(path); err != nil {
				return err
			}
		}
	}
	return nil
}

// renew writes a file over itself and fsyncs it.
func renew(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	block := make([]byte, 1<<20)
	for offset := int64(0); ; {
		n, err := file.ReadAt(block, offset)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if n == 0 {
			return file.Sync()
		}
		if _, err := file.WriteAt(block[:n], offset); err != nil {
			return err
		}
		offset += int64(n)
	}
}
