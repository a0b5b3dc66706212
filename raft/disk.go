package raft

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// freeSpaceAge is how long the amount of free space is cached, to save a system call for each
// proposal.
const freeSpaceAge = 200 * time.Millisecond

// Proposals that free space may use the reserve down to a quarter. Entries that the leader has
// accepted are appended down to an eighth. The rest is for writes in progress, so that none meets a
// full disk.
const (
	freeingShare = 4
	appendShare  = 8
	// writeAmplification is how often an entry's bytes are written: to the Raft log, and to the
	// state's write-ahead log and database file.
	writeAmplification = 3
)

// reserve watches the free space of the disk under the log.
// It is safe for concurrent use. mu protects the cached result of statfs.
type reserve struct {
	dir     string
	minimum uint64

	mu         sync.Mutex
	measuredAt time.Time
	free       uint64
}

// check returns ErrDiskFull if less than the reserve is free.
func (r *reserve) check(now time.Time) error { return r.checkFor(now, r.minimum) }

// checkFor returns ErrDiskFull if fewer than least bytes are free. It never fails if no reserve is
// configured.
func (r *reserve) checkFor(now time.Time, least uint64) error {
	if r.minimum == 0 {
		return nil
	}

	free, err := r.available(now)
	if err != nil || free >= least {
		return nil // if statfs fails, the write itself will report the disk's error
	}

	return &Error{Op: "propose", Kind: ErrDiskFull,
		Cause: fmt.Errorf("%d bytes free in %s, below the reserve of %d", free, r.dir, r.minimum),
		Hint:  "free some space; the node resumes automatically"}
}

// available returns the bytes that an unprivileged process may still write. The figure is at most
// freeSpaceAge old.
func (r *reserve) available(now time.Time) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if now.Sub(r.measuredAt) < freeSpaceAge {
		return r.free, nil
	}

	var fs unix.Statfs_t
	if err := unix.Statfs(r.dir, &fs); err != nil {
		return 0, err
	}

	r.free = fs.Bavail * uint64(fs.Bsize)
	r.measuredAt = now
	return r.free, nil
}

// makeDir creates dir if necessary, and fsyncs its parent. A joining node creates the directory at
// its first start, and must not lose the votes and entries in it to a power cut.
func makeDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return syncDir(filepath.Dir(dir))
}

// lockDir locks dir against other processes. The kernel releases the lock when the process ends.
// Without it, bbolt inside raft-wal would block silently on its own lock.
func lockDir(dir string) (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, &Error{Op: "open", Kind: kindOf(err), Cause: err}
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = file.Close()
		return nil, &Error{Op: "open", Kind: ErrInUse, Cause: err, Hint: "another process is using " + dir}
	}
	return file, nil
}

// syncDir makes the directory entries of dir durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}

	err = d.Sync()
	closeErr := d.Close()
	if err == nil {
		err = closeErr
	}
	return err
}
