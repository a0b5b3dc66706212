package raft

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

const (
	// spareName is a segment made ahead of time; its name must not be one that raft-wal takes for a segment.
	spareName = "spare"
	// zeroBlock is written at a time. Linux caches a file in pieces as large as its first writes,
	// and goes through all of a piece for each later write and fsync.
	zeroBlock = 32 << 10
)

// volume is the file system as raft-wal sees it. New segments are files full of zeros, made ahead of time: an fsync of bytes
// that replace others costs the disk little more than half of one that makes the file grow, or that first fills blocks which
// are only reserved (measured on ext4 for 7 KB: 110 against 190 us).
type volume struct {
	*walfs.FS
	dir       string
	logger    *slog.Logger
	reserve   *reserve
	failpoint func(string) error

	making sync.WaitGroup
	busy   atomic.Bool // a spare is being made
}

// Create implements types.VFS.
func (v *volume) Create(dir, name string, size uint64) (types.WritableFile, error) {
	path := filepath.Join(dir, name)
	if _, err := os.Lstat(path); err == nil {
		return nil, &fs.PathError{Op: "create", Path: path, Err: fs.ErrExist}
	}
	v.making.Wait() // rather a moment's wait than two files being filled
	file, err := v.takeSpare(path, int64(size))
	if errors.Is(err, fs.ErrNotExist) {
		file, err = v.makeSegment(path, int64(size))
	}
	if err != nil {
		return nil, err
	}
	if v.busy.CompareAndSwap(false, true) {
		v.making.Go(func() {
			defer v.busy.Store(false)
			v.makeSpare(int64(size))
		})
	}
	return &segmentFile{File: file, dir: dir, failpoint: v.failpoint}, nil
}

// OpenWriter implements types.VFS.
func (v *volume) OpenWriter(dir, name string) (types.WritableFile, error) {
	file, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return &segmentFile{File: file, dir: dir, failpoint: v.failpoint}, nil
}

// Delete implements types.VFS.
func (v *volume) Delete(dir, name string) error {
	if err := v.failpoint(siteUnlink); err != nil {
		return err
	}
	return v.FS.Delete(dir, name)
}

// takeSpare makes the spare the file at path; fs.ErrNotExist if there is none of that size.
func (v *volume) takeSpare(path string, size int64) (*os.File, error) {
	spare := filepath.Join(v.dir, spareName)
	info, err := os.Stat(spare)
	if err != nil {
		return nil, err
	}
	if info.Size() != size {
		return nil, errors.Join(fs.ErrNotExist, os.Remove(spare))
	}
	if err := os.Rename(spare, path); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_RDWR, 0)
}

// makeSegment makes a segment of zeros, unless too little of the disk's reserve would be left: then it is like a full disk.
func (v *volume) makeSegment(path string, size int64) (*os.File, error) {
	if err := v.reserve.checkFor(time.Now(), v.reserve.minimum/freeingShare+uint64(size)); err != nil {
		return nil, errors.Join(syscall.ENOSPC, os.WriteFile(path, nil, 0o600))
	}
	return makeZeros(path, size)
}

// makeSpare makes the next segment, unless that would take from the disk's reserve. It is best effort: without a spare
// the next segment is filled when it is needed.
func (v *volume) makeSpare(size int64) {
	if free, err := v.reserve.available(time.Now()); err != nil || free < v.reserve.minimum+uint64(size) {
		return
	}
	unfinished := filepath.Join(v.dir, spareName+".unfinished")
	err := os.Remove(unfinished) // of a process that was killed
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = v.fill(unfinished, size)
	}
	if err != nil {
		v.logger.Debug("no spare segment", "error", errors.Join(err, os.Remove(unfinished)))
	}
}

func (v *volume) fill(unfinished string, size int64) error {
	file, err := makeZeros(unfinished, size)
	if err != nil {
		return err
	}
	// Now, and not with the first batch that is written to it.
	err = fsync(file, v.failpoint)
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return err
	}
	return os.Rename(unfinished, filepath.Join(v.dir, spareName))
}

// zeroFlush is how many zeros go to the disk at a time: the log's own fsync queues behind them.
const zeroFlush = 2 << 20

// makeZeros makes a file of so many zeros. If the disk is full the file is left, empty.
func makeZeros(path string, size int64) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	block := make([]byte, min(size, zeroBlock))
	for offset := int64(0); offset < size; offset += int64(len(block)) {
		_, err := file.WriteAt(block[:min(size-offset, int64(len(block)))], offset)
		if err == nil && offset > 0 && offset%zeroFlush == 0 {
			err = file.Sync()
		}
		if err != nil {
			return nil, errors.Join(err, file.Truncate(0), file.Close())
		}
	}
	return file, nil
}

// wait returns once nothing is being made any more.
func (v *volume) wait() { v.making.Wait() }

// segmentFile is the segment that takes new entries. Its name is made durable with its first bytes.
type segmentFile struct {
	*os.File
	dir       string
	failpoint func(string) error
	named     atomic.Bool
}

// Sync implements types.WritableFile.
func (f *segmentFile) Sync() error {
	if err := fsync(f.File, f.failpoint); err != nil {
		return err
	}
	if f.named.Load() {
		return nil
	}
	if err := syncDir(f.dir); err != nil {
		return err
	}
	f.named.Store(true)
	return nil
}
