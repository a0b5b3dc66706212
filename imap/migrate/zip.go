package migrate

import (
	"archive/zip"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"trivet/format/mailfile"
	"trivet/internal/base/crypt"
)

const (
	maxZIPDirectory = 32 << 20 // bytes; it is held in memory
	blockSize       = 4096     // minimum disk space of a file or directory, in bytes
)

// ErrNoRoom means that unpacking a ZIP file would exceed the available space.
var ErrNoRoom = errors.New("the ZIP file is too large: unpack it, and import the folder")

// Open returns a source for Root. A ZIP file is unpacked into a temporary directory under scratch
// (by default the system's), using at most room bytes until the source is closed.
func (s Mbox) Open(ctx context.Context, scratch string, room int64) (Source, error) {
	if info, err := os.Stat(s.Root); err != nil || info.IsDir() {
		return s, err
	}
	head, err := readFile(s.Root, mailfile.HeadSize)
	if err != nil || mailfile.IsMbox(head) || mailfile.IsSingle(head) {
		return s, err
	}
	u := unpacked{Mbox: s, name: s.String()}
	if u.dir, err = os.MkdirTemp(scratch, "trivet-zip-"); err != nil {
		return nil, err
	}
	u.Root = filepath.Join(u.dir, strings.TrimSuffix(filepath.Base(s.Root), ".zip"))
	if u.damaged, err = unzip(ctx, s.Root, u.Root, room); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", s.Root, err), u.Close())
	}
	return u, nil
}

// unpacked is a source for the extracted contents of a ZIP file.
type unpacked struct {
	Mbox
	name, dir string
	damaged   []string // names of the entries that could not be unpacked
}

// Mailboxes adds a mailbox with an error for each damaged entry.
func (u unpacked) Mailboxes(ctx context.Context) ([]Mailbox, error) {
	boxes, err := u.Mbox.Mailboxes(ctx)
	if errors.Is(err, ErrNoMail) && len(u.damaged) > 0 {
		return nil, fmt.Errorf("unpack %q: %w", u.damaged[0], ErrZIP)
	}
	for _, name := range u.damaged {
		boxes = append(boxes, Mailbox{Name: name, err: errEntry})
	}
	return boxes, err
}

func (u unpacked) String() string { return u.name }
func (u unpacked) Close() error   { return os.RemoveAll(u.dir) }

// meteredFile fails when more than left bytes are read.
type meteredFile struct {
	crypt.File
	left int64
}

func (f *meteredFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.left -= int64(len(p)); f.left < 0 {
		return 0, ErrNoRoom
	}
	return f.File.ReadAt(p, offset)
}

// unzip unpacks a file into dir, and returns the names of the entries that are damaged.
func unzip(ctx context.Context, path, dir string, room int64) (damaged []string, _ error) {
	f, err := crypt.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	metered := &meteredFile{f, maxZIPDirectory}
	archive, err := zip.NewReader(metered, size)
	switch {
	case errors.Is(err, ErrNoRoom), err == nil && !fitsInto(archive, room):
		return nil, ErrNoRoom
	case err != nil:
		return nil, withAdvice(ErrNoMail, path)
	}
	metered.left = 2*size + maxZIPDirectory // bounds the work on overlapping entries, which are read repeatedly
	for _, entry := range archive.File {
		switch err := cmp.Or(extract(entry, dir), ctx.Err()); {
		case errors.Is(err, errEntry) && metered.left >= 0 && len(damaged) < maxListed:
			damaged = append(damaged, entryName(entry))
		case errors.Is(err, errEntry):
			return nil, fmt.Errorf("unpack %q: %w", entry.Name, ErrZIP)
		case err != nil:
			return nil, fmt.Errorf("unpack %q: %w", entry.Name, err)
		}
	}
	return damaged, os.MkdirAll(dir, 0o700) // create the directory even for an empty archive
}

// fitsInto reports whether the declared sizes fit in room. archive/zip rejects an entry that
// exceeds its declared size.
func fitsInto(archive *zip.Reader, room int64) bool {
	for _, entry := range archive.File {
		room -= int64(min(entry.UncompressedSize64, math.MaxInt64/2))
		if room -= blockSize * int64(1+strings.Count(entryName(entry), "/")); room < 0 {
			return false
		}
	}
	return true
}

// entryName returns an entry's name, also decoding the forms that Windows writes.
func entryName(entry *zip.File) string {
	name := entry.Name
	if !utf8.ValidString(name) {
		name, _ = charmap.CodePage437.NewDecoder().String(name) // cannot fail: code page 437 maps every byte
	}
	return strings.ReplaceAll(name, `\`, "/")
}

// ErrZIP is the error of an entry of a ZIP file that cannot be unpacked.
var ErrZIP = errors.New("the ZIP file is damaged or encrypted, or an entry's name leads out of the folder")

var errEntry = errors.New("the ZIP entry is damaged or encrypted, or its name is unusable")

// extract writes regular files only, so no path leads through a link.
func extract(entry *zip.File, dir string) error {
	name := entryName(entry)
	path := filepath.Join(dir, name)
	switch {
	case !filepath.IsLocal(name):
		return ErrZIP
	case strings.HasSuffix(name, "/"):
		return os.MkdirAll(path, 0o700)
	}
	in, err := entry.Open()
	if err != nil {
		return errEntry
	}
	defer in.Close()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	out, err := crypt.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if errors.Is(err, os.ErrExist) || errors.Is(err, syscall.ENAMETOOLONG) {
		return errEntry
	} else if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if _, ofDisk := errors.AsType[*os.PathError](err); err != nil && !ofDisk {
		return cmp.Or(out.Close(), os.Remove(path), errEntry)
	}
	return errors.Join(err, out.Close(), os.Chtimes(path, entry.Modified, entry.Modified))
}
