package migrate

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"
)

// syncFile is a variable so that tests can see what is made durable.
var syncFile = (*os.File).Sync

// syncDir makes the entries of a directory durable.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(syncFile(dir), dir.Close())
}

// makeDirs is like os.MkdirAll but also syncs each new directory.
func makeDirs(path string) error {
	path = filepath.Clean(path)
	parent := filepath.Dir(path)
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) || parent == path {
		return os.MkdirAll(path, 0o700)
	}
	if err := cmp.Or(makeDirs(parent), os.MkdirAll(path, 0o700)); err != nil {
		return err
	}
	return syncDir(parent)
}

// writeSynced writes a file and syncs it, but not its directory. A zero date is the present.
func writeSynced(path string, r io.Reader, date time.Time) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, os.Chtimes(path, date, date), syncFile(f), f.Close())
}
