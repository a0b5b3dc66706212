package crypt

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"trivet/internal/base/durable"
)

// Open is like [os.Open]. It also reads plain files, such as those that a user imports.
func Open(path string) (File, error) { return OpenFile(path, os.O_RDONLY) }

// OpenFile is like [os.OpenFile] for a file that only its owner may use. With a key, it refuses to
// write into a plain file.
func OpenFile(path string, flags int) (File, error) { return Current().OpenFile(path, flags) }

// OpenFile is like the function [OpenFile], with k.
func (k *Key) OpenFile(path string, flags int) (File, error) {
	rawFlags := flags
	if k != Plain && flags != os.O_RDONLY { // a write reads the blocks that it changes in part
		rawFlags = flags&^(os.O_WRONLY|os.O_APPEND) | os.O_RDWR
	}
	raw, err := os.OpenFile(path, rawFlags, 0o600)
	if err != nil {
		return nil, err
	}
	return k.adopt(raw, flags)
}

// adopt returns the content of a file that was opened with flags. It closes raw on an error.
func (k *Key) adopt(raw *os.File, flags int) (File, error) {
	if k == Plain {
		return raw, nil
	}
	f, err := k.content(raw, flags)
	if err == ErrPlain || err == ErrOtherKey {
		err = &fs.PathError{Op: "open", Path: raw.Name(), Err: err}
	}
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	return f, nil
}

func (k *Key) content(raw *os.File, flags int) (File, error) {
	info, err := raw.Stat()
	if err != nil || flags == os.O_RDONLY && !info.Mode().IsRegular() {
		return raw, err
	}
	c, err := k.ReadHeader(raw)
	switch {
	case err == ErrPlain && flags == os.O_RDONLY:
		return raw, nil
	case err == ErrPlain && NeverWritten(raw):
		return k.begin(raw)
	case err != nil:
		return nil, err
	}
	f := newEncrypted(raw, c, info.Size())
	if flags&os.O_APPEND != 0 {
		f.offset = f.size.Load()
	}
	return f, nil
}

// NeverWritten reports whether a file is empty, or has lost its header in a power cut before its
// first fsync.
func NeverWritten(raw io.ReaderAt) bool {
	header := make([]byte, headerSize)
	_, err := raw.ReadAt(header, 0)
	return (err == nil || err == io.EOF) && bytes.Count(header, []byte{0}) == headerSize
}

func (k *Key) begin(raw *os.File) (File, error) {
	if err := raw.Truncate(0); err != nil {
		return nil, err
	}
	c, err := k.WriteHeader(raw)
	return newEncrypted(raw, c, headerSize), err
}

// CreateTemp is like [os.CreateTemp].
func CreateTemp(dir, pattern string) (File, error) {
	raw, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return nil, err
	}
	f, err := Current().adopt(raw, os.O_RDWR)
	if err != nil {
		return nil, errors.Join(err, os.Remove(raw.Name()))
	}
	return f, nil
}

// Spool is like [CreateTemp], but the file has no name, so that a crash leaves nothing behind.
func Spool(dir, pattern string) (File, error) {
	raw, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(raw.Name()); err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	if !On() {
		return raw, nil
	}
	return newEncrypted(raw, Ephemeral(), 0), nil
}

// ReadFile is like [os.ReadFile].
func ReadFile(path string) ([]byte, error) {
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// WriteFile replaces a file atomically and durably.
func WriteFile(path string, data []byte) error { return Current().Replace(path, bytes.NewReader(data)) }

// Unfinished is the suffix of a file that [Key.Replace] is writing.
const Unfinished = ".new"

// Replace writes a file with k. Even after a power cut, the file is either complete or unchanged.
func (k *Key) Replace(path string, content io.Reader) error {
	f, err := k.OpenFile(path+Unfinished, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}

	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return durable.Sync(filepath.Dir(path)) // a node's own files need it, so no failure is excused
}

// SizeOf returns the length of the content of the file that info describes. With a key it opens the
// file, which ends this process's POSIX locks on it. If that fails, it returns the size in info.
func SizeOf(path string, info fs.FileInfo) int64 {
	if !On() {
		return info.Size()
	}
	f, err := Open(path)
	if err != nil {
		return info.Size()
	}
	defer f.Close()
	if e, ok := f.(*encrypted); ok {
		return e.size.Load()
	}
	return info.Size()
}

// FormMemory returns the argument for [net/http.Request.ParseMultipartForm], which writes what exceeds
// it to plain files. With a key the whole form stays in memory, so its body must be limited.
func FormMemory(usual int64) int64 {
	if On() {
		return math.MaxInt32
	}
	return usual
}
