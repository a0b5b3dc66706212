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

// disk syncs the files of the state, and remembers a failed fsync.
//
// A failed fsync cannot be retried. Linux marks the pages that it could not write as clean and
// reports the error once; the next fsync succeeds without writing them. SQLite would retry
// nevertheless, at the next checkpoint and on close. So after the first failure this process
// applies, checkpoints and closes nothing, and reports nothing as durable. The Raft log has
// everything since the last snapshot, and the next process starts by rewriting the WAL files.
type disk struct {
	failpoint func(site string) error
	cause     atomic.Pointer[error]
	failed    chan struct{} // closed at the first failure
}

func newDisk(failpoint func(string) error) *disk {
	if failpoint == nil {
		failpoint = func(string) error { return nil }
	}
	return &disk{failpoint: failpoint, failed: make(chan struct{})}
}

// check returns an error if an fsync has failed.
func (f *disk) check() error {
	if cause := f.cause.Load(); cause != nil {
		return fmt.Errorf("the disk has lost written data, "+
			"and this node will restart when the disk is writable: %w", *cause)
	}
	return nil
}

// lost records err if it is a failed fsync, and reports whether any fsync has failed.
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

// sync fsyncs a file or directory.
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

// wal makes the committed transactions of a database durable. Opening the WAL file outside SQLite
// is safe, because SQLite's locks are on the other two files.
func (f *disk) wal(database string) error {
	err := f.sync(database + "-wal")
	if errors.Is(err, os.ErrNotExist) {
		return nil // checkpointed and closed
	}
	return err
}

// writeBack flushes a database's WAL in small steps, so that the following fsync does not saturate
// the disk.
func (f *disk) writeBack(path string) error {
	file, err := os.Open(path + "-wal")
	if err != nil {
		return nil // the fsync reports the error if it matters
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd)
	for offset := int64(0); offset < size; offset += database.WriteBackStep {
		if err := database.WriteBack(int(file.Fd()), offset, database.WriteBackStep); err != nil {
			f.fail(err) // the kernel will not report it to a later fsync
			return err
		}
	}
	return nil
}

// renewEvery is the delay between attempts to write to a failed disk.
const renewEvery = time.Second

// AwaitRestart blocks until an fsync has failed and the disk is writable again, and returns the
// failure. The process must then restart. Until then the node serves reads and refuses writes.
// AwaitRestart returns nil when ctx ends.
func (e *Engine) AwaitRestart(ctx context.Context) error {
	m := e.machine
	select {
	case <-m.disk.failed:
	case <-ctx.Done():
		return nil
	}
	e.cfg.Logger.Error("writes are refused until this node has restarted", "error",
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
	m.mu.Lock() // excludes the writer
	defer m.mu.Unlock()
	return renewWALs(m.dir)
}

// renewWALs rewrites and fsyncs the WAL files of a state, so that what reads return is durable even
// after a failed fsync. That also covers a failed checkpoint, which SQLite repeats from the start
// after a restart.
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
