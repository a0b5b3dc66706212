package datadir

import (
	"errors"
	"os"
)

// stampName is a file that contains the time at which it was created. No program that copies files
// can preserve that time, so a copy contradicts itself.
const stampName = "stamp"

// Stamp marks the directory as it is now as the original.
func (d Dir) Stamp() error {
	path := d.Path(stampName)
	next := path + ".new" // WriteFile fills this file, and renames it
	err := errors.Join(os.RemoveAll(next), os.WriteFile(next, nil, 0o600))
	if err == nil {
		err = WriteFile(path, []byte(birthTime(next)))
	}
	return errors.Join(err, os.RemoveAll(next))
}

// IsCopy reports whether the files were copied here since the last [Dir.Stamp]. It does not see a
// snapshot of the file system, nor anything on one that keeps no times of creation.
func (d Dir) IsCopy() bool {
	recorded, err := os.ReadFile(d.Path(stampName))
	return err == nil && len(recorded) > 0 && string(recorded) != birthTime(d.Path(stampName))
}
