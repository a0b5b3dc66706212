package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"modernc.org/sqlite/vfs"

	"trivet/backup"
	"trivet/internal/base/crypt"
	"trivet/internal/storage/pagepatch"
	"trivet/internal/storage/reserve"
	"trivet/internal/storage/tier/bucket"
	"trivet/node/datadir"
	"trivet/storage"
)

// excerpt opens the state in a backup while unpacking as little as possible: mail.db, which may
// need migration, and the requested databases. SQLite reads message bodies directly from the
// backup.
type excerpt struct {
	source
	folder   datadir.Dir
	database storage.Database // the one that is probably needed, if any

	store   *storage.Store
	people  *people
	failure atomic.Pointer[error] // cause of a failed read, which SQLite reports only as an I/O error
}

// source describes the state that an excerpt opens.
type source struct {
	repository *backup.Repository
	point      backup.Point
	backup     backup.Backup // that of point
	parts      map[string]*backup.ArchivePart
	disk       reserve.Disk
	progress   RestoreProgress
	remote     bool // the backup is in S3
}

// use opens the state in e.folder, calls f, and closes the state.
func (e *excerpt) use(ctx context.Context, f func() error) (err error) {
	for _, dir := range []string{"state/packs", "state/databases"} {
		if err := os.MkdirAll(e.folder.Path(dir), 0o700); err != nil {
			return err
		}
	}
	if err := e.unpack(ctx, "mail.db", e.folder.Path("state/mail.db")); err != nil {
		return err
	}
	if err := e.unpackForReplay(ctx); err != nil {
		return err
	}
	for name := range e.parts {
		if _, patch := pagepatch.Split(name); isPack(name) && patch == 0 { // the store needs a file for each pack in order to open
			if err := os.WriteFile(e.folder.Path("state/"+name), nil, 0o600); err != nil {
				return err
			}
		}
	}
	name, mounted, err := vfs.New(e)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, mounted.Close()) }()
	e.store, err = storage.Open(storage.Config{
		Dir:    string(e.folder),
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.store.Close()) }()
	copies, _ := bucket.Copies(e.parts)
	e.store.Tier.UseBackup(copies)
	err = e.store.Machine().ReadPacksFrom(func(pack string) string {
		return "file:" + pack + "?immutable=1&vfs=" + name
	})
	if err == nil {
		err = e.replay(ctx)
	}
	if err == nil {
		err = f()
	}
	if cause := e.failure.Load(); cause != nil && !errors.Is(*cause, context.Canceled) {
		err = errors.Join(err, fmt.Errorf("%w; see 'trivet backup verify'", *cause))
	}
	return err
}

func isPack(name string) bool { return filepath.Dir(name) == "packs" && !strings.Contains(name, "..") }

// packBytes returns how much space all message bodies take.
func (e *excerpt) packBytes() (size int64) {
	_, size = bucket.Copies(e.parts)
	for name, part := range e.parts {
		if isPack(name) {
			size += part.Size()
		}
	}
	return size
}

// chain returns the names of the parts that make up a file: its whole copy, then its patches.
func (e *excerpt) chain(file string) []string {
	names := []string{file}
	for e.parts[pagepatch.Name(file, len(names))] != nil {
		names = append(names, pagepatch.Name(file, len(names)))
	}
	return names
}

// pages returns a part without its header and trailing checksum.
func (e *excerpt) pages(name string) (_ *io.SectionReader, pageSize int64, _ error) {
	begin, part := e.parts[storage.StreamBegin], e.parts[name]
	if begin == nil || part == nil {
		return nil, 0, fmt.Errorf("backup %s has no %s: %w", e.backup.ID, name, fs.ErrNotExist)
	}
	stream := storage.NewStreamParts(io.MultiReader(
		io.NewSectionReader(begin, 0, begin.Size()), io.NewSectionReader(part, 0, part.Size())))
	if _, err := stream.Next(); err != nil {
		return nil, 0, err
	}
	found, err := stream.Next()
	size := found.Pages * found.PageSize
	return io.NewSectionReader(part, int64(found.Lead), size), found.PageSize, err
}

// file returns a file of the state, with its patches applied.
func (e *excerpt) file(name string) (file *io.SectionReader, _ error) {
	for _, part := range e.chain(name) {
		next, pageSize, err := e.pages(part)
		if err == nil && file != nil {
			next, err = pagepatch.Overlay(file, next, pageSize)
		}
		if err != nil {
			return nil, err
		}
		file = next
	}
	return file, nil
}

// unpack copies a file of the state to path, after checking for disk space.
func (e *excerpt) unpack(ctx context.Context, name, path string) (err error) {
	for _, part := range append(e.chain(name), storage.StreamBegin) {
		if err := e.download(ctx, e.parts[part]); err != nil {
			return err
		}
	}
	from, err := e.file(name)
	if err != nil {
		return err
	}
	if err := e.disk.Check(e.disk.Dir, from.Size()); err != nil {
		return err
	}
	to, err := crypt.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	for _, part := range e.chain(name) {
		if err := e.unpackPart(part, to); err != nil {
			return err
		}
	}
	return nil
}

// unpackPart writes the whole copy of a file, or applies a patch to it.
func (e *excerpt) unpackPart(name string, to crypt.File) error {
	from, pageSize, err := e.pages(name)
	if err != nil {
		return err
	}
	_, lead, size := from.Outer()
	if _, patch := pagepatch.Split(name); patch > 0 {
		return pagepatch.Apply(to, from, size, pageSize)
	}
	defer e.progress.End()
	done := int64(0)
	err = e.parts[name].Each(func(data []byte, offset int64) error {
		header := min(max(lead-offset, 0), int64(len(data)))
		n, err := to.WriteAt(data[header:], max(offset-lead, 0))
		done += int64(n)
		e.progress.Restoring(min(done, size), size)
		return err
	})
	return errors.Join(err, to.Truncate(size))
}

// errResumable marks a failed download whose objects are kept.
var errResumable = errors.New("repeat the restore to resume it")

// download fetches a part of a remote backup before it is unpacked, so that a repeated restore
// resumes. It leaves room for the unpacked file and a copy of it, or else does nothing.
func (e *excerpt) download(ctx context.Context, part *backup.ArchivePart) error {
	if !e.remote || part == nil {
		return nil
	}
	d := part.Download(e.folder.Downloads())
	if e.disk.Room(e.disk.Dir) < d.Size-d.Present+2*part.Size() {
		return nil
	}
	defer e.progress.End()
	if err := d.Run(ctx, e.progress.Restoring); err != nil {
		return fmt.Errorf("%w; %w, or delete %s", err, errResumable, e.folder)
	}
	return nil
}

// Open implements [fs.FS] for SQLite.
func (e *excerpt) Open(name string) (fs.File, error) {
	if e.parts[name] == nil { // SQLite looks for journals
		return nil, fs.ErrNotExist
	}
	file, err := e.file(name)
	if err != nil {
		e.failure.Store(&err)
		return nil, err
	}
	return storedFile{file, e}, nil
}

// storedFile is a file within a backup, and its own [fs.FileInfo].
type storedFile struct {
	*io.SectionReader
	of *excerpt
}

func (f storedFile) Read(p []byte) (int, error) {
	n, err := f.SectionReader.Read(p)
	if err != nil && err != io.EOF {
		f.of.failure.Store(&err)
	}
	return n, err
}

func (f storedFile) Stat() (fs.FileInfo, error) { return f, nil }
func (f storedFile) ModTime() time.Time         { return f.of.backup.Time }
func (storedFile) Close() error                 { return nil }
func (storedFile) Name() string                 { return "" }
func (storedFile) Mode() fs.FileMode            { return 0o400 }
func (storedFile) IsDir() bool                  { return false }
func (storedFile) Sys() any                     { return nil }
