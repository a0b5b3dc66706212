package encryption

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"trivet/format/textfile"
	"trivet/internal/base/crypt"
	"trivet/internal/storage/owner"
	"trivet/internal/storage/reserve"
)

// The settings that name the master key, and the systemd credential that has it.
const (
	KeyFileSetting    = "encryption-key-file"
	KeyCommandSetting = "encryption-key-command"
	Credential        = "trivet-encryption-key"
)

// Source says where the master key is. The systemd credential takes the place of an empty Source, and
// of a file with the current key that the service cannot read.
type Source struct{ File, Command string }

// credential returns the path of the systemd credential, or "" if there is none.
func credential() string {
	dir := os.Getenv("CREDENTIALS_DIRECTORY")
	path := filepath.Join(dir, Credential)
	if _, err := os.Stat(path); dir == "" || err != nil {
		return ""
	}
	return path
}

// effective returns the empty source if the systemd credential takes the place of s.
func (s Source) effective() Source {
	if s.File != "" && !s.Readable() && credential() != "" {
		return Source{}
	}
	return s
}

// given reports whether there is a master key to read.
func (s Source) given() bool { return s != Source{} || credential() != "" }

// String names the source without a command's text, which may contain a secret.
func (s Source) String() string {
	switch {
	case s.Command != "":
		return "the output of " + KeyCommandSetting
	case s.File != "":
		return s.File
	}
	return "the systemd credential " + Credential
}

// Lasting returns the source as a later process can use it: with an absolute path, and without a
// pipe or a descriptor.
func (s Source) Lasting() Source {
	if s.File == "" {
		return s
	}
	info, err := os.Stat(s.File)
	path, unknown := filepath.Abs(s.File)
	if err != nil || unknown != nil || !info.Mode().IsRegular() || isDescriptor(path) {
		return Source{}
	}
	return Source{File: path}
}

func isDescriptor(path string) bool {
	return path == "/dev/stdin" || strings.HasPrefix(path, "/dev/fd/") || strings.HasPrefix(path, "/proc/")
}

// read returns the master key for a data directory.
func (s Source) read(ctx context.Context, dir string) (key *crypt.Key, err error) {
	var text []byte
	switch {
	case s.File != "" && s.Command != "":
		return nil, fmt.Errorf("%s and %s are both set; keep one of them", KeyFileSetting, KeyCommandSetting)
	case s.File != "" && isBelow(s.File, dir):
		return nil, fmt.Errorf("the master key %s is in the data directory, where it protects nothing; "+
			"move it to another disk", s.File)
	case s.Command != "":
		text, err = run(ctx, s.Command)
	default:
		text, err = readKeyFile(cmp.Or(s.File, credential()))
	}
	if err == nil {
		key, err = parseKey(text)
	}
	if err != nil {
		return nil, fmt.Errorf("read the master key from %v: %w", s, err)
	}
	return key, nil
}

// readNew is like read for a key on which data is about to depend. It makes sure that a command does
// not print another key each time.
func (s Source) readNew(ctx context.Context, dir string) (*crypt.Key, error) {
	key, err := s.read(ctx, dir)
	if err != nil || s.Command == "" {
		return key, err
	}
	again, err := s.read(ctx, dir)
	if err == nil && *again != *key {
		err = errors.New("the command prints another master key each time; it must fetch a stored key")
	}
	return key, err
}

// Readable reports whether this user can read the file without the capabilities that root has lent.
func (s Source) Readable() bool { return unix.Access(s.File, unix.R_OK) == nil }

// isBelow reports whether a file is in dir or a subdirectory, wherever symbolic links lead.
func isBelow(file, dir string) bool {
	top, err := os.Stat(dir)
	if err != nil {
		return false
	}
	path, err := filepath.Abs(file)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	for ; err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, top) {
			return true
		}
	}
	return false
}

// maxKeyText is more than any spelling of a key needs.
const maxKeyText = 1 << 10

func readKeyFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, maxKeyText))
}

// run returns the output of a shell command. Its standard error is passed on, for a prompt or a cause.
func run(ctx context.Context, command string) ([]byte, error) {
	words, err := commandWords("/bin/sh", command)
	if err != nil {
		return nil, err
	}

	var out limitedBuffer
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	cmd.WaitDelay = time.Second // an agent that the command starts may keep the output open
	err = owner.WithoutCapabilities(cmd.Run)
	if errors.Is(err, exec.ErrWaitDelay) {
		err = nil
	}
	return out, err
}

// commandWords returns the program and the arguments that run a command. Without the shell, as in the
// image, the command must be plain words.
func commandWords(shell, command string) ([]string, error) {
	if _, err := os.Stat(shell); err == nil {
		return []string{shell, "-c", command}, nil
	}

	words := strings.Fields(command)
	if len(words) == 0 || strings.ContainsAny(command, "|&;<>()$`\\\"'*?[#~\n") {
		return nil, fmt.Errorf("there is no %s; give a program and plain arguments, or use %s", shell, KeyFileSetting)
	}
	return words, nil
}

// limitedBuffer refuses more than maxKeyText bytes.
type limitedBuffer []byte

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if len(*b)+len(p) > maxKeyText {
		return 0, errNoKey
	}
	*b = append(*b, p...)
	return len(p), nil
}

var errNoKey = fmt.Errorf("it is not %d random bytes, as they are, in base64 or in hexadecimal; "+
	"'trivet encryption key FILE' makes a key", crypt.KeySize)

// parseKey accepts only what looks like a random key. A password could be guessed, because nothing
// slows the guesses down.
func parseKey(text []byte) (*crypt.Key, error) {
	isControl := func(r rune) bool { return r < ' ' && r != '\t' && r != '\r' && r != '\n' }
	if len(text) == crypt.KeySize && (!utf8.Valid(text) || bytes.ContainsFunc(text, isControl)) {
		return crypt.KeyOf([crypt.KeySize]byte(text)), nil
	}
	spelled := strings.TrimRight(strings.Join(strings.Fields(string(textfile.Unmark(text))), ""), "=")
	for _, decode := range []func(string) ([]byte, error){
		hex.DecodeString, base64.RawStdEncoding.DecodeString, base64.RawURLEncoding.DecodeString,
	} {
		if secret, err := decode(spelled); err == nil && len(secret) == crypt.KeySize {
			return crypt.KeyOf([crypt.KeySize]byte(secret)), nil
		}
	}
	return nil, errNoKey
}

// NewMasterKey returns the text of a new key file.
func NewMasterKey() []byte {
	secret := make([]byte, crypt.KeySize)
	rand.Read(secret)
	return append(base64.StdEncoding.AppendEncode(nil, secret), '\n')
}

// SharesDisk reports whether the master key is a file on the file system of the data directory.
func (s Source) SharesDisk(dir string) bool {
	path := s.Lasting().File
	return path != "" && reserve.Disk{Dir: dir}.Shares(path)
}
