package statedir

import (
	"errors"
	"os"
	"path/filepath"

	"trivet/internal/base/durable"
	"trivet/internal/storage/disk"
)

// Subdirs are the subdirectories of DATA/state.
var Subdirs = [...]string{"packs", "databases"}

// The directories beside DATA/state during a restore.
const (
	Incoming     = "state.incoming"
	Replaced     = "state.replaced"
	CompleteMark = "whole" // a file in Incoming, created last
)

// MarkComplete durably marks an incoming state as complete.
func MarkComplete(dir string) error {
	for _, d := range []string{filepath.Join(dir, "packs"), filepath.Join(dir, "databases"), dir} {
		if err := durable.Sync(d); err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(dir, CompleteMark), nil, 0o600); err != nil {
		return err
	}
	return durable.Sync(dir)
}

// Replace replaces the state in dir by the incoming one.
func Replace(dir string) error {
	data := filepath.Dir(dir)
	replaced := filepath.Join(data, Replaced)
	if err := os.RemoveAll(replaced); err != nil {
		return err
	}
	if err := os.Rename(dir, replaced); err != nil {
		return err
	}
	return Settle(dir)
}

// Settle completes a replacement that a crash may have interrupted, and deletes its leftovers.
func Settle(dir string) error {
	data := filepath.Dir(dir)
	incoming, replaced := filepath.Join(data, Incoming), filepath.Join(data, Replaced)
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		from := replaced
		if _, err := os.Stat(filepath.Join(incoming, CompleteMark)); err == nil {
			from = incoming
		}
		if err := os.Rename(from, dir); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := durable.Sync(data); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(incoming), os.RemoveAll(replaced),
		disk.Remove(filepath.Join(dir, CompleteMark)))
}
