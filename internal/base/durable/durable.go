// Package durable changes directories so that the changes survive a power cut.
package durable

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// SyncFile syncs an open file or directory. It is a variable so that tests can see what is made durable.
var SyncFile = (*os.File).Sync

// Sync makes the content of a file durable, or the entries of a directory.
func Sync(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(SyncFile(file), file.Close())
}

// Replace renames a file that is already synced to path. After a power cut, path has either its old content or
// the new one, and once Replace has returned, the new one. A directory that nobody could sync, because it is
// write-only or its file system has no such call, is no error.
func Replace(synced, path string) error {
	if err := os.Rename(synced, path); err != nil {
		return err
	}

	err := Sync(filepath.Dir(path))
	if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

// MkdirAll is like [os.MkdirAll] for private directories, and makes the new ones durable.
func MkdirAll(path string) error {
	path = filepath.Clean(path)
	parent := filepath.Dir(path)
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) || parent == path {
		return os.MkdirAll(path, 0o700)
	}

	if err := MkdirAll(parent); err != nil {
		return err
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return Sync(parent)
}
