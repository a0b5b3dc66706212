package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"trivet/internal/base/crypt"
	"trivet/internal/feature/encryption"
	"trivet/node/config"
)

// completeName is the name of partialName once all files in it are complete. That rename commits an
// installation: before it a repetition starts anew, and after it a repetition finishes the move.
const completeName = "setup.complete"

// firstContent returns the name of an entry that an empty directory may not have, or "". It does not
// count node.toml.
func (d Dir) firstContent() (string, error) {
	entries, err := os.ReadDir(string(d))
	for _, e := range entries {
		switch e.Name() {
		case settingsName, lockName, partialName, downloadName, newcomerName, newcomerName + crypt.Unfinished, "lost+found":
		default:
			return e.Name(), nil
		}
	}
	return "", err
}

// claim checks that the directory is empty and on its volume, and makes it private to its owner.
// The caller holds the lock.
func (d Dir) claim() error {
	name, err := d.firstContent()
	if name != "" {
		err = fmt.Errorf("%s is not empty: it has %s; choose another directory with --data", d, name)
	}
	if err := errors.Join(d.checkMounted(), err); err != nil {
		return err
	}

	err = os.Chmod(string(d), 0o700)
	if errors.Is(err, fs.ErrPermission) {
		return nil // a volume that this user may write but does not own; each entry is private too
	}
	return err
}

// lockToInstall creates and locks the directory, and finishes an installation that was interrupted.
func (d Dir) lockToInstall() (unlock func(), err error) {
	if err := d.Create(); err != nil {
		return nil, err
	}

	unlock, err = d.Lock()
	if err != nil {
		return nil, err
	}

	if err := d.finishInstall(); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// LockEmpty creates and locks a directory in which a new node is to be set up.
func (d Dir) LockEmpty() (unlock func(), err error) {
	unlock, err = d.lockToInstall()
	if err != nil {
		return nil, err
	}

	if d.Has(settingsName) {
		err = cmp.Or(d.CheckHasNode(), fmt.Errorf("%s is set up already; run 'trivet serve%s'", d, d.Flag()))
	} else {
		err = d.claim()
	}
	if err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// CheckHasNode returns an error if the directory has a node.toml and nothing else.
func (d Dir) CheckHasNode() error {
	if d.onlyPrepared() {
		return fmt.Errorf("%s has only a node.toml; run 'trivet start%s' to set it up with those settings", d, d.Flag())
	}
	return nil
}

// onlyPrepared reports whether the directory has a node.toml and is otherwise empty.
func (d Dir) onlyPrepared() bool {
	name, err := d.firstContent()
	return err == nil && name == "" && d.Has(settingsName)
}

// isNewcomer reports whether 'trivet start' has begun to enter a cluster, and has installed nothing yet.
func (d Dir) isNewcomer() bool {
	if !d.Has(newcomerName) {
		return false
	}

	name, err := d.firstContent()
	return err == nil && name == ""
}

// IfEmpty calls setUp with the directory locked, unless a node is set up there. A node.toml alone is
// not a node. It returns an error if the directory has other files.
func (d Dir) IfEmpty(setUp func() error) error {
	if !d.Has(settingsName) {
		if err := d.checkMounted(); err != nil { // a bare mount point may not be writable
			return err
		}
	}

	unlock, err := d.lockToInstall()
	if err != nil {
		return err
	}
	defer unlock()

	if d.Has(settingsName) && !d.onlyPrepared() {
		return nil
	}
	if err := d.claim(); err != nil {
		return err
	}
	return setUp()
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

	file, err := s.File()
	if err != nil {
		return err
	}
	if err := WriteFile(partial.SettingsFile(), file); err != nil {
		return err
	}

	if err := d.moveHere(string(partial), completeName); err != nil {
		return err
	}
	return d.finishInstall()
}

// finishInstall moves the files of a committed installation into place, if there is one.
func (d Dir) finishInstall() error {
	complete := Dir(d.Path(completeName))
	entries, err := os.ReadDir(string(complete))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	for _, e := range entries {
		if e.Name() == settingsName {
			continue
		}
		if err := d.moveHere(complete.Path(e.Name()), e.Name()); err != nil {
			return err
		}
	}

	if err := errors.Join(os.RemoveAll(d.Downloads()), os.RemoveAll(d.NewcomerFile())); err != nil {
		return err
	}
	if complete.Has(settingsName) {
		if err := d.moveHere(complete.SettingsFile(), settingsName); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(string(complete)), SyncDir(filepath.Dir(filepath.Clean(string(d)))))
}

// moveHere durably renames a path to an entry of the directory.
func (d Dir) moveHere(path, name string) error {
	if err := os.Rename(path, d.Path(name)); err != nil {
		return err
	}
	return SyncDir(string(d))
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
