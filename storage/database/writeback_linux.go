package database

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// WriteBack sends the changed bytes of a range to the disk and waits for them, where the system
// can; a size of 0 reaches to the end. That does not make them durable, but an error is that of a
// failed fsync.
func WriteBack(fd int, offset, size int64) error {
	err := unix.SyncFileRange(fd, offset, size, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	if errors.Is(err, errors.ErrUnsupported) || err == unix.EPERM || err == unix.EINTR {
		return nil
	}
	return os.NewSyscallError("sync_file_range", err)
}
