package raft

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// syncData makes the bytes and the size of a file durable. Its time of modification would cost the
// file system a commit of its journal.
func syncData(file *os.File) error {
	for {
		switch err := unix.Fdatasync(int(file.Fd())); err {
		case nil:
			return nil
		case unix.EINTR:
		default:
			return &fs.PathError{Op: "sync", Path: file.Name(), Err: err}
		}
	}
}
