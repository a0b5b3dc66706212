package crypt

import (
	"io"
	"io/fs"
	"os"
	"sync/atomic"
)

// File is an *os.File, or an encrypted file that behaves like one. An encrypted file allows one write
// at a time, and does not see what other descriptors append.
type File interface {
	io.ReadWriteSeeker
	io.Closer
	Raw
	Name() string
	Stat() (fs.FileInfo, error)
	Sync() error
	Truncate(size int64) error
}

// encrypted adds the exact length to a [Cipher]. If the content uses only n bytes of its last block,
// n zeros follow that block. So the size of the file tells the length, and no header is ever rewritten.
type encrypted struct {
	raw    *os.File
	cipher *Cipher
	size   atomic.Int64
	offset int64 // of the next Read or Write
}

func newEncrypted(raw *os.File, c *Cipher, stored int64) *encrypted {
	f := &encrypted{raw: raw, cipher: c}
	size := c.Size(stored)
	if used := stored % blockSize; used > 0 && size > 0 {
		size += used - blockSize
	}
	f.size.Store(size)
	return f
}

func (f *encrypted) Name() string { return f.raw.Name() }
func (f *encrypted) Sync() error  { return f.raw.Sync() }
func (f *encrypted) Close() error { return f.raw.Close() }

func (f *encrypted) Stat() (fs.FileInfo, error) {
	info, err := f.raw.Stat()
	if err != nil {
		return nil, err
	}
	return resized{info, f.size.Load()}, nil
}

type resized struct {
	fs.FileInfo
	size int64
}

func (r resized) Size() int64 { return r.size }

func (f *encrypted) invalid(op string) error {
	return &fs.PathError{Op: op, Path: f.Name(), Err: fs.ErrInvalid}
}

func (f *encrypted) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, f.invalid("read")
	}
	left := max(f.size.Load()-offset, 0)
	n, err := f.cipher.ReadAt(f.raw, p[:min(int64(len(p)), left)], offset)
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

func (f *encrypted) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.offset)
	f.offset += int64(n)
	if n > 0 && err == io.EOF {
		err = nil
	}
	return n, err
}

func (f *encrypted) WriteAt(p []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, f.invalid("write")
	}
	n, err := f.cipher.WriteAt(f.raw, p, offset)
	before, end := f.size.Load(), offset+int64(n)
	if err != nil || n == 0 || end <= before {
		return n, err
	}
	if before%blockSize == 0 && end%blockSize == 0 {
		f.size.Store(end)
		return n, nil
	}
	return n, f.setSize(end)
}

func (f *encrypted) Write(p []byte) (int, error) {
	n, err := f.WriteAt(p, f.offset)
	f.offset += int64(n)
	return n, err
}

func (f *encrypted) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += f.size.Load()
	}
	if offset < 0 {
		return 0, f.invalid("seek")
	}
	f.offset = offset
	return offset, nil
}

func (f *encrypted) Truncate(size int64) error {
	if size < 0 {
		return f.invalid("truncate")
	}
	if size < f.size.Load() && size%blockSize != 0 { // what is cut off must read as zeros if the file grows
		if _, err := f.cipher.WriteAt(f.raw, make([]byte, roundUp(size)-size), size); err != nil {
			return err
		}
		if err := f.setSize(roundUp(size)); err != nil {
			return err
		}
	}
	return f.setSize(size)
}

func (f *encrypted) setSize(size int64) error {
	if err := f.raw.Truncate(f.cipher.Stored(size) + size%blockSize); err != nil {
		return err
	}
	f.size.Store(size)
	return nil
}
