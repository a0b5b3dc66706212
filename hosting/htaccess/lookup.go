package htaccess

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync"
	"syscall"
)

const (
	maxCached = 4096
	// usualDepth is the depth from which a folder must exist, so that an invented path costs few system calls.
	usualDepth = 8
	// maxUploadCost bounds the sum of [File.cost] in an upload, whose hidden files no other limit counts.
	maxUploadCost = 4 * maxBytes
)

// Cache keeps the parsed files of document roots. Each use looks whether a file has changed, so that a new
// restriction holds at once. The zero value is ready.
type Cache struct {
	mu    sync.RWMutex
	files map[string]cached // by path
}

type cached struct {
	*File
	info fs.FileInfo
}

// Below returns the lookup for a document root.
func (c *Cache) Below(root string) Lookup {
	return func(folder string) (*File, bool) {
		if strings.Count(folder, "/") > usualDepth {
			if _, err := os.Stat(root + folder); err != nil {
				return nil, false
			}
		}
		return c.load(root + folder + Name), true
	}
}

func (c *Cache) load(name string) *File {
	info, err := os.Lstat(name)
	if err != nil { // without the right to search the folder, nothing in it is served anyway
		return nil
	}
	if info.Mode().Type() == fs.ModeSymlink {
		info, err = os.Stat(name)
		if errors.Is(err, fs.ErrNotExist) { // Debian's WordPress links it into /etc
			return nil
		}
		if err != nil {
			return unreadable(errors.Unwrap(err))
		}
	}
	if !info.Mode().IsRegular() {
		return nil
	}

	c.mu.RLock()
	known, found := c.files[name]
	c.mu.RUnlock()
	if found && os.SameFile(known.info, info) && known.info.ModTime().Equal(info.ModTime()) && known.info.Size() == info.Size() {
		return known.File
	}

	opened, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
	if err != nil {
		return unreadable(errors.Unwrap(err))
	}
	defer opened.Close()

	f := Read(opened)
	c.keep(name, cached{f, info})
	return f
}

func (c *Cache) keep(name string, entry cached) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.files == nil || len(c.files) >= maxCached {
		c.files = map[string]cached{}
	}
	c.files[name] = entry
}

// In returns the lookup for files that do not change. It is for one goroutine.
func In(files fs.FS) Lookup {
	known, cost := map[string]*File{}, 0
	return func(folder string) (*File, bool) {
		f, found := known[folder]
		switch {
		case found:
		case cost >= maxUploadCost:
			f = unreadable(errTooMany)
		default:
			if f = readFrom(files, path.Join(".", folder, Name)); f != nil {
				cost += f.cost
			}
			known[folder] = f
		}
		return f, true
	}
}

var errTooMany = errors.New("the files of this name are too large together")

func readFrom(files fs.FS, name string) *File {
	opened, err := files.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unreadable(err)
	}
	defer opened.Close()

	return Read(opened)
}
