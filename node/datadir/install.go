package datadir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"trivet/internal/feature/encryption"
	"trivet/node/config"
)

// checkEmpty returns an error if the directory is already set up or contains other files.
func (d Dir) checkEmpty() error {
	if ok, err := d.IsSetUp(); ok || err != nil {
		return errors.Join(err, fmt.Errorf("%s is set up already; run 'trivet serve%s'",
			d, d.Flag()))
	}
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch e.Name() {
		case lockName, partialName, downloadName, "lost+found":
		default:
			return fmt.Errorf("%s is not empty: it has %s; choose another directory with --data",
				d, e.Name())
		}
	}
	return nil
}

// claim checks that the directory is empty and on its volume, and makes it private to its owner.
// The caller holds the lock.
func (d Dir) claim() error {
	if err := errors.Join(d.checkMounted(), d.checkEmpty()); err != nil {
		return err
	}
	return os.Chmod(string(d), 0o700)
}

// LockEmpty creates and locks a directory in which a new node is to be set up.
func (d Dir) LockEmpty() (unlock func(), err error) {
	if err := d.Create(); err != nil {
		return nil, err
	}
	if unlock, err = d.Lock(); err != nil {
		return nil, err
	}
	if err := d.claim(); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// Install calls make to build a node's files in a subdirectory, and then moves them into the empty
// data directory, node.toml last. It can be repeated after an interruption.
func (d Dir) Install(s config.Settings, make func(partial Dir) error) error {
	partial := Dir(d.Path(partialName))
	if err := os.RemoveAll(string(partial)); err != nil { // left by an interrupted setup
		return err
	}
	if err := partial.Create(); err != nil {
		return err
	}
	s, err := d.installKey(partial, s)
	if err == nil {
		err = make(partial)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(string(partial)))
	}
	entries, err := os.ReadDir(string(partial))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.Rename(partial.Path(e.Name()), d.Path(e.Name())); err != nil {
			return err
		}
	}
	file, err := s.File()
	if err != nil {
		return err
	}
	if err := errors.Join(os.Remove(string(partial)), os.RemoveAll(d.Downloads()),
		WriteFile(d.SettingsFile(), file)); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(filepath.Clean(string(d))))
}

// installKey stores the data key of a node that is to be encrypted, and returns its settings with a
// source of the master key that later starts can use.
func (d Dir) installKey(partial Dir, s config.Settings) (config.Settings, error) {
	source := encryption.Source{File: s.EncryptionKeyFile, Command: s.EncryptionKeyCommand}
	if err := encryption.Prepare(context.Background(), string(d), source); err != nil {
		return s, err
	}
	s.EncryptionKeyFile = source.Lasting().File
	return s, encryption.Install(string(partial))
}
