package encryption

import (
	"bytes"
	"context"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"trivet/internal/base/crypt"
)

// keyringName is the file in the data directory that has the wrapped data key.
const keyringName = "encryption.json"

// State says whether a node's files are encrypted.
type State string

// A node runs only in the first two states.
const (
	Off        State = "off"
	On         State = "on"
	Encrypting State = "encrypting"
	Decrypting State = "decrypting"
)

// keyring is the content of keyringName. A plain node has none.
type keyring struct {
	Format  int    `json:"format"`
	ID      string `json:"id"` // of the data key
	State   State  `json:"state"`
	Wrapped []byte `json:"data_key"`
	// Checksum tells a damaged Wrapped from a wrong master key. Earlier releases wrote none.
	Checksum uint32 `json:"checksum,omitempty"`
	// Plain names the entries of the data directory that the conversion has left as they were.
	Plain []string `json:"plain,omitempty"`
}

const keyringFormat = 1

func newKeyring(master, data *crypt.Key) keyring {
	return keyring{Format: keyringFormat, ID: rand.Text(), State: On, Wrapped: master.Wrap(data)}
}

func loadKeyring(dir string) (k keyring, _ error) {
	path := filepath.Join(dir, keyringName)
	text, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && isEncrypted(filepath.Join(dir, "state", "mail.db")):
		return k, fmt.Errorf("the node is encrypted, but %s is missing; %s", path, adviceIfLost)
	case errors.Is(err, fs.ErrNotExist):
		return keyring{State: Off}, nil
	case err != nil:
		return k, err
	case json.Unmarshal(text, &k) != nil || k.Format == 0:
		return k, fmt.Errorf("%s is damaged; %s", path, adviceIfLost)
	case k.Format != keyringFormat:
		return k, fmt.Errorf("%s is from a later release of Trivet; run that release", path)
	}
	return k, nil
}

const adviceIfLost = "if it is lost, restore a backup or join the cluster again, with an empty data directory"

// isEncrypted reports whether a file has the header of any key.
func isEncrypted(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	_, err = crypt.NewKey().ReadHeader(file)
	return err == crypt.ErrOtherKey
}

func (k keyring) save(dir string) error {
	k.Checksum = crc32.ChecksumIEEE(k.Wrapped)
	text, err := json.MarshalIndent(k, "", "  ")
	if err != nil {
		return err
	}
	return crypt.Plain.Replace(filepath.Join(dir, keyringName), bytes.NewReader(append(text, '\n')))
}

// dataKey unwraps the data key.
func (k keyring) dataKey(ctx context.Context, dir string, s Source) (*crypt.Key, error) {
	if !s.given() {
		return nil, fmt.Errorf("%s is encrypted; give its master key with --%s FILE or --%s COMMAND, "+
			"or as the systemd credential %s", dir, KeyFileSetting, KeyCommandSetting, Credential)
	}

	s = s.effective()
	master, err := s.read(ctx, dir)
	if err != nil {
		return nil, err
	}

	data, ok := master.Unwrap(k.Wrapped)
	path := filepath.Join(dir, keyringName)
	switch {
	case ok:
		return data, nil
	case k.Checksum == 0:
		return nil, fmt.Errorf("%v is not the master key of %s, or %s is damaged; give the right key with --%s FILE; %s",
			s, dir, path, KeyFileSetting, adviceIfLost)
	case k.Checksum != crc32.ChecksumIEEE(k.Wrapped):
		return nil, fmt.Errorf("%s is damaged; %s", path, adviceIfLost)
	}
	return nil, fmt.Errorf("%v is not the master key of %s; give the right one with --%s FILE; %s",
		s, dir, KeyFileSetting, adviceIfLost)
}

// lockKeyring keeps other commands from changing the keyring. The lock is not the node's, because the
// master key may change while the node runs.
func lockKeyring(dir string) (unlock func(), _ error) {
	file, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		file.Close()
		return nil, fmt.Errorf("another 'trivet encryption' may be working on %s; wait for its end: %w", dir, err)
	}
	return func() { file.Close() }, nil
}

// settled reports whether no conversion is unfinished.
func (k keyring) settled() bool { return k.State == On || k.State == Off }

func (k keyring) checkSettled(dir string) error {
	if k.settled() {
		return nil
	}
	return fmt.Errorf("%s %s has not finished; run 'trivet encryption enable' or 'trivet encryption disable' "+
		"to go on in either direction", k.State, dir)
}

// inUse is the keyring of the key that this process uses, if that key is a node's.
var inUse atomic.Pointer[keyring]

func use(k keyring, data *crypt.Key) {
	inUse.Store(&k)
	crypt.Use(data)
}

// StateOf returns the state of a data directory.
func StateOf(dir string) (State, error) {
	k, err := loadKeyring(dir)
	return k.State, err
}

// StillPlain returns the paths that the conversion has left plain, and that still exist.
func StillPlain(dir string) (paths []string) {
	k, _ := loadKeyring(dir) // the next start reports a damaged keyring
	for _, name := range k.Plain {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// Open makes this process use the data key of a directory, unless it does already. It changes no
// file. A master key for a plain directory is an error, because its owner expects encryption.
func Open(ctx context.Context, dir string, s Source) error {
	k, err := loadKeyring(dir)
	if err == nil {
		err = k.checkSettled(dir)
	}
	switch used := inUse.Load(); {
	case err != nil:
		return err
	case k.State == Off && s.given():
		return fmt.Errorf("%s is not encrypted, but has a master key (%v); run 'trivet encryption enable', "+
			"or take the key away", dir, s)
	case k.State == Off, used != nil && used.ID == k.ID:
		return nil
	}
	data, err := k.dataKey(ctx, dir, s)
	if err == nil {
		use(k, data)
	}
	return err
}

// OpenWithKey is like [Open] for an encrypted directory whose master key from [NewMasterKey] is only in memory.
func OpenWithKey(dir string, text []byte) error {
	k, err := loadKeyring(dir)
	if err != nil {
		return err
	}
	master, err := parseKey(text)
	if err != nil {
		return err
	}

	data, ok := master.Unwrap(k.Wrapped)
	if !ok {
		return fmt.Errorf("%s has another master key", dir)
	}
	use(k, data)
	return nil
}

// InEffect reports whether dir has a data key. It is false for a directory that this user cannot read.
func InEffect(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, keyringName))
	return err == nil
}

// OpenForScratch makes this process encrypt its files with a key of its own if the node in dir is
// encrypted. It is for commands whose files end with them, and needs no master key.
func OpenForScratch(dir string) {
	if InEffect(dir) && !crypt.On() {
		crypt.Use(crypt.NewKey())
	}
}

// Prepare makes this process use a new data key for a node that is to be set up in dir, if there is a
// master key and it has not done so yet.
func Prepare(ctx context.Context, dir string, s Source) error {
	if !s.given() || inUse.Load() != nil {
		return nil
	}
	master, err := s.readNew(ctx, dir)
	if err != nil {
		return err
	}
	data := crypt.NewKey()
	use(newKeyring(master, data), data)
	return nil
}

// Install stores the key of [Prepare], if there is one, in a new data directory.
func Install(dir string) error {
	if k := inUse.Load(); k != nil {
		return k.save(dir)
	}
	return nil
}

// Rotate wraps the data key with another master key. It needs the old one, unlike [Adopt]. It can be repeated.
func Rotate(ctx context.Context, dir string, from, to Source) error {
	unlock, err := lockKeyring(dir)
	if err != nil {
		return err
	}
	defer unlock()
	k, err := loadKeyring(dir)
	if err == nil {
		err = k.checkSettled(dir)
	}
	if err != nil {
		return err
	}
	if k.State == Off {
		return fmt.Errorf("%s is not encrypted; run 'trivet encryption enable'", dir)
	}
	master, err := to.readNew(ctx, dir)
	if err != nil {
		return err
	}
	if _, done := master.Unwrap(k.Wrapped); done {
		return nil
	}
	data, err := k.dataKey(ctx, dir, from)
	if err != nil {
		return err
	}
	k.Wrapped = master.Wrap(data)
	return k.save(dir)
}

// LogCipher returns the cipher of the Raft log for a data key, or nil for [crypt.Plain].
func LogCipher(data *crypt.Key) cipher.AEAD { return data.AEAD("raft log") }
