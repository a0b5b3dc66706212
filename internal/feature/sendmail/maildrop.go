package sendmail

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"time"

	"trivet/internal/base/durable"
)

// A maildrop is the folder in which messages wait for the node, each in a file that is named by its [Envelope.ID] and
// has what the socket would carry. It lies beside the data directory, which other users cannot enter. All may write to
// it. The sticky bit keeps them from each other's files, and those inherit the folder's group, so only the node reads them.
const (
	maildropMode = fs.ModeDir | fs.ModeSetgid | fs.ModeSticky | 0o777
	waitingMode  = 0o640
	// unfinished is the suffix of a file that is being written.
	unfinished = ".tmp"
)

// The bounds hold for each user, so that nobody takes another's room.
const (
	maxWaiting      = 1000
	maxWaitingBytes = 100 << 20
	// leastFree keeps room on the maildrop's disk, which may be the node's.
	leastFree = 256 << 20
)

// Maildrop is the path of a maildrop.
type Maildrop string

// MaildropOf returns the maildrop of a data directory.
func MaildropOf(dir string) Maildrop {
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	return Maildrop(dir + "-maildrop")
}

func (m Maildrop) path(name string) string { return filepath.Join(string(m), name) }

// check returns the maildrop's owner, and an error unless it is as the node makes it.
func (m Maildrop) check() (owner uint32, _ error) {
	info, err := os.Lstat(string(m))
	if err != nil {
		return 0, err
	}
	if info.Mode() != maildropMode {
		return 0, m.errUnfit()
	}

	owner, _ = ownerOf(info)
	return owner, nil
}

func (m Maildrop) errUnfit() error {
	return fmt.Errorf("%s must be a folder of the node's user, with the mode 3777", m)
}

// checkTrusted returns an error if a stranger may have made the maildrop of a data directory, as in /tmp. Elsewhere the
// directory need not exist, for its disk may not be mounted yet.
func (m Maildrop) checkTrusted(dir string) error {
	owner, err := m.check()
	if err != nil {
		return err
	}
	parent, err := os.Stat(filepath.Dir(string(m)))
	if err != nil || parent.Mode()&0o022 == 0 || owner == 0 {
		return err
	}

	if _, node, err := socketOf(dir); err != nil || owner != node {
		return m.errUnfit()
	}
	return nil
}

// Create makes the maildrop unless it exists, and checks that this process can empty it.
func (m Maildrop) Create() error {
	err := os.Mkdir(string(m), 0o700)
	if err == nil {
		err = errors.Join(os.Chmod(string(m), maildropMode), durable.Sync(filepath.Dir(string(m))))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}

	owner, err := m.check()
	if err != nil {
		return err
	}
	if self := uint32(os.Geteuid()); owner != self && self != 0 { // only they can remove others' files
		return m.errUnfit()
	}
	return checkWritable(string(m))
}

// files yields what the maildrop has, without holding all of it in memory.
func (m Maildrop) files() iter.Seq2[fs.FileInfo, error] {
	return func(yield func(fs.FileInfo, error) bool) {
		folder, err := os.Open(string(m))
		if err != nil {
			yield(nil, err)
			return
		}
		defer folder.Close()

		for err == nil {
			var some []fs.FileInfo
			some, err = folder.Readdir(maxWaiting)
			for _, info := range some {
				if !yield(info, nil) {
					return
				}
			}
		}
		if err != io.EOF {
			yield(nil, err)
		}
	}
}

// leave puts a message into the maildrop of a data directory, which may be named by a link.
func leave(dir string, e Envelope, content []byte) error {
	m := MaildropOf(dir)
	if target, err := filepath.EvalSymlinks(dir); err == nil && m.checkTrusted(dir) != nil {
		m = MaildropOf(target)
	}
	if err := m.checkTrusted(dir); err != nil {
		return err
	}
	return m.put(e, content)
}

// put stores a message durably. It counts after it has written, so that simultaneous calls see each other.
func (m Maildrop) put(e Envelope, content []byte) error {
	if free, err := freeBytes(string(m)); err != nil || free < leastFree+e.Size {
		return errors.Join(err, fmt.Errorf("the disk of %s is nearly full", m))
	}

	e.Written = time.Now()
	envelope, err := json.Marshal(e)
	if err != nil || len(envelope) >= maxEnvelope {
		return errors.Join(err, errors.New("the list of recipients is too long"))
	}

	file, err := os.OpenFile(m.path(e.ID+unfinished), os.O_WRONLY|os.O_CREATE|os.O_EXCL, waitingMode)
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())

	_, err = io.Copy(file, io.MultiReader(bytes.NewReader(append(envelope, '\n')), bytes.NewReader(content)))
	if err := errors.Join(err, file.Chmod(waitingMode), durable.SyncFile(file), file.Close()); err != nil {
		return err
	}

	if err := m.checkRoom(uint32(os.Geteuid())); err != nil {
		return err
	}
	return durable.Replace(file.Name(), m.path(e.ID))
}

func (m Maildrop) checkRoom(user uint32) error {
	var count, size int64
	for info, err := range m.files() {
		if err != nil {
			return err
		}
		if uid, _ := ownerOf(info); uid == user {
			count, size = count+1, size+info.Size()
		}
	}

	if count > maxWaiting || size > maxWaitingBytes {
		return fmt.Errorf("%s holds at most %d messages and %d MiB of each user", m, maxWaiting, maxWaitingBytes>>20)
	}
	return nil
}
