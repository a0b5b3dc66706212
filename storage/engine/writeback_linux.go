package engine

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// writeRange sends the changed bytes of a range to the disk and waits for them, where the system
// can. That does not make them durable.
func writeRange(file *os.File, offset, size int64) error {
	err := unix.SyncFileRange(int(file.Fd()), offset, size, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	if errors.Is(err, errors.ErrUnsupported) || err == unix.EPERM || err == unix.EINTR {
		return nil
	}
	return os.NewSyscallError("sync_file_range", err)
}
