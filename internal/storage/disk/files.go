package disk

import (
	"errors"
	"io"
	"os"
	"syscall"

	"zombiezen.com/go/sqlite"
)

// LinkOrCopy creates a hard link, or a copy if the file system has no links.
func LinkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, in); err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}

// Remove deletes a file if it exists.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// RemoveDatabase deletes a database file and then its WAL and index. In this order, a connection
// that is still open will not delete the files of a successor when it closes.
func RemoveDatabase(path string) error {
	return errors.Join(Remove(path), Remove(path+"-wal"), Remove(path+"-shm"))
}

// IsFull reports whether err comes from a full disk or an exhausted disk quota.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		sqlite.ErrCode(err).ToPrimary() == sqlite.ResultFull
}
