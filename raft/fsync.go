package raft

import (
	"errors"
	"io"
	"os"
)

// A failed fsync cannot be retried. Linux marks the pages that it could not write as clean and
// reports the error once; the next fsync succeeds without writing them, while reads still return
// them, even in another process. So the data is always written again before the next fsync: a
// marker in full (replaceFile), and the tail of the log and raft-wal's segment list whenever they
// are opened, which follows every failed write (logStore.repair) and every restart. Directories are
// exempt: a file system that cannot write its metadata stops instead of losing it.

// fsync makes a file durable, between failpoints.
func fsync(file *os.File, failpoint func(string) error) error {
	if err := failpoint(siteFsyncBefore); err != nil {
		return err
	}
	if err := syncData(file); err != nil {
		return err
	}
	return failpoint(siteFsyncAfter)
}

// rewriteRange writes a byte range of a file over itself, so that the next fsync covers it even if
// an earlier one failed.
func rewriteRange(file *os.File, from, to int64) error {
	block := make([]byte, min(to-from, zeroBlock))
	for from < to {
		block = block[:min(to-from, int64(len(block)))]
		n, err := file.ReadAt(block, from)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if n == 0 {
			return io.ErrUnexpectedEOF
		}
		if _, err := file.WriteAt(block[:n], from); err != nil {
			return err
		}

		from += int64(n)
	}
	return nil
}

// rewriteFile rewrites and fsyncs a file, if it exists, so that what reads return is durable.
func rewriteFile(path string, failpoint func(string) error) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return err
	}
	if err := rewriteRange(file, 0, info.Size()); err != nil {
		return err
	}
	return fsync(file, failpoint)
}
