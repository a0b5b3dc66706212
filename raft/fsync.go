package raft

import (
	"errors"
	"io"
	"os"
)

// A failed fsync is not made good by a second one: Linux takes the pages that it could not write for clean, reports that once,
// and the next fsync succeeds without having written them, while whoever reads the file still sees them, in the next process
// too. So no fsync here is simply repeated. What it was for is written again first: a marker from its start (replaceFile), the
// end of the log and raft-wal's list when they are opened, which is what follows any failed write (logStore.repair) and any
// end of the process. A folder is the exception: a file system that cannot write its names stops, and does not forget.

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

// writeAnew writes the bytes from..to of a file over themselves, so that the next fsync covers them whatever became of those
// before it.
func writeAnew(file *os.File, from, to int64) error {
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

// renewFile makes durable what a file reads as, if there is one.
func renewFile(path string, failpoint func(string) error) error {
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
	if err := writeAnew(file, 0, info.Size()); err != nil {
		return err
	}
	return fsync(file, failpoint)
}
