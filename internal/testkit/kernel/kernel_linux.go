package kernel

import (
	"os"

	"golang.org/x/sys/unix"
)

// MountMemory mounts a tmpfs of a size such as "8m".
func MountMemory(dir, size string) error { return unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size) }

// Detach unmounts a file system, even if it is in use.
func Detach(dir string) error { return unix.Unmount(dir, unix.MNT_DETACH) }

// Allocate gives a range of a file its space on the disk.
func Allocate(file *os.File, offset, size int64) error {
	return unix.Fallocate(int(file.Fd()), 0, offset, size)
}

// EnterNetwork moves the calling thread into a network namespace.
func EnterNetwork(namespace *os.File) error {
	return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
}
