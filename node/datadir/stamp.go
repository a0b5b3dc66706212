package datadir

import (
	"errors"
	"os"

	"trivet/internal/base/crypt"
)

// stampName is a file that contains its own creation time. Copying cannot preserve a creation time,
// so in a copy the two differ.
const stampName = "stamp"

// Stamp writes a new stamp file, which marks the directory as the original.
func (d Dir) Stamp() error {
	path := d.Path(stampName)
	next := path + crypt.Unfinished // WriteFile fills this file, and renames it
	err := errors.Join(os.RemoveAll(next), os.WriteFile(next, nil, 0o600))
	if err == nil {
		err = WriteFile(path, []byte(birthTime(next)))
	}
	return errors.Join(err, os.RemoveAll(next))
}

// IsCopy reports whether the files were copied here since the last [Dir.Stamp]. It cannot detect a
// file system snapshot, or any copy if creation times are not recorded.
func (d Dir) IsCopy() bool {
	recorded, err := os.ReadFile(d.Path(stampName))
	return err == nil && len(recorded) > 0 && string(recorded) != birthTime(d.Path(stampName))
}
