package sendmail

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// ownerOf returns a file's owner, and the number of its hard links.
func ownerOf(info fs.FileInfo) (uid uint32, links uint64) {
	stat := info.Sys().(*syscall.Stat_t)
	return stat.Uid, uint64(stat.Nlink)
}

// openUnlinked opens a file for reading, unless it is a symbolic link. It does not wait for the writer of a pipe.
func openUnlinked(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
}

func checkWritable(path string) error {
	if err := unix.Access(path, unix.W_OK); err != nil {
		return &fs.PathError{Op: "write", Path: path, Err: err}
	}
	return nil
}

func freeBytes(path string) (int64, error) {
	var stat unix.Statfs_t
	err := unix.Statfs(path, &stat)
	return int64(stat.Bavail) * int64(stat.Bsize), err
}
