package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"trivet/internal/base/crypt"
	"trivet/internal/base/durable"
)

// Dir is the path of a node's data directory.
type Dir string

func (d Dir) Path(name string) string { return filepath.Join(string(d), name) }
func (d Dir) SettingsFile() string    { return d.Path(settingsName) }
func (d Dir) Raft() string            { return d.Path("raft") }
func (d Dir) Socket() string          { return d.Path("control.sock") }
func (d Dir) SecretFile() string      { return d.Path("login.key") }

const settingsName = "node.toml"

// These names are allowed in an otherwise empty directory, because an interrupted setup or restore
// leaves them behind.
const (
	lockName     = "lock"
	partialName  = "setup.partial"
	downloadName = "download.partial"
	newcomerName = "newcomer.json"
)

// NewcomerFile returns the file in which an empty node keeps what it has told the others.
func (d Dir) NewcomerFile() string { return d.Path(newcomerName) }

// Downloads returns the directory in which a restore keeps what it has fetched so far.
func (d Dir) Downloads() string { return d.Path(downloadName) }

// IsSetUp reports whether the directory has a node.toml, the last file that setup writes.
func (d Dir) IsSetUp() (bool, error) {
	_, err := os.Stat(d.SettingsFile())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// CheckSetUp returns an error with the next step if the directory has not been set up.
func (d Dir) CheckSetUp() error {
	if d.isNewcomer() {
		return fmt.Errorf("the node in %s has not entered its cluster yet; the log of 'trivet start' says what it waits for", d)
	}

	ok, err := d.IsSetUp()
	if err != nil {
		return err
	}
	if !ok {
		if err := d.checkMounted(); err != nil {
			return err
		}
		return fmt.Errorf("nothing is set up in %s; run 'trivet setup ADMIN@DOMAIN%s' first to "+
			"create a new cluster, "+
			"or 'trivet cluster join TOKEN%[2]s' to join an existing one; "+
			"for a demo or a node in another directory, give --data DIR", d, d.Flag())
	}
	return nil
}

// Flag returns " --data DIR" for use in hints, or "" if commands use d by default.
func (d Dir) Flag() string {
	if d == Default || os.Getenv("TRIVET_DATA") == string(d) {
		return ""
	}
	if strings.ContainsAny(string(d), " '\"$\\*?(&;|<>") {
		return fmt.Sprintf(" --data %q", string(d))
	}
	return " --data " + string(d)
}

// Create creates the directory if it does not exist, accessible only to its owner.
func (d Dir) Create() error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return fmt.Errorf("make the data directory: %w; choose another with --data DIR", err)
	}
	return nil
}

// Lock takes an exclusive lock on the directory. It is released by unlock or when the process
// exits.
func (d Dir) Lock() (unlock func(), err error) {
	file, err := os.OpenFile(d.Path(lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		holder := make([]byte, 20)
		n, _ := file.ReadAt(holder, 0)
		file.Close()
		return nil, fmt.Errorf("another trivet (process %s) works on %s; stop it first",
			strings.TrimSpace(string(holder[:n])), d)
	}
	if err := errors.Join(file.Truncate(0), writeAt(file, fmt.Sprintln(os.Getpid()))); err != nil {
		file.Close()
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	return func() { file.Close() }, nil
}

func writeAt(file *os.File, text string) error {
	_, err := file.WriteAt([]byte(text), 0)
	return err
}

// WriteFile writes a file atomically and durably: even after a power cut, it is either complete or
// unchanged. It never encrypts.
func WriteFile(path string, data []byte) error {
	return crypt.Plain.Replace(path, bytes.NewReader(data))
}

// SyncDir makes the entries of a directory durable.
func SyncDir(path string) error { return durable.Sync(path) }

// Imports returns the directory for import journals and for files uploaded through the webmail.
func (d Dir) Imports() string { return filepath.Join(string(d), "local", "import") }

// ZoneNote returns the file that lists the databases whose indexes follow this node's time zone rules.
func (d Dir) ZoneNote() string { return filepath.Join(string(d), "local", "zone-indexes.json") }

// SelfSignedFile returns the path at which a demo saves its certificate for clients to trust.
func (d Dir) SelfSignedFile() string { return d.Path("certificate.pem") }

// Default is the data directory if neither --data nor TRIVET_DATA is given.
const Default = "/var/lib/trivet"
