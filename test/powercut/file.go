package powercut

import (
	"context"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const pageSize = 4096

// file holds a file's contents as processes see them (seen) and as they are on disk (kept). Sockets
// are empty files.
type file struct {
	fs.Inode
	disk    *disk
	mode    uint32
	changed time.Time

	seen  []byte
	kept  []byte
	dirty map[int]bool // pages written since the last fsync
}

var (
	_ fs.NodeOpener    = (*file)(nil)
	_ fs.NodeReader    = (*file)(nil)
	_ fs.NodeWriter    = (*file)(nil)
	_ fs.NodeGetattrer = (*file)(nil)
	_ fs.NodeSetattrer = (*file)(nil)
	_ fs.NodeFsyncer   = (*file)(nil)
)

func newFile(d *disk, mode uint32) *file {
	return &file{disk: d, mode: mode, changed: time.Now(), dirty: map[int]bool{}}
}

// Open implements fs.NodeOpener.
func (f *file) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_KEEP_CACHE, 0
}

// Read implements fs.NodeReader.
func (f *file) Read(_ context.Context, _ fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	if errno := f.disk.begin(); errno != 0 {
		return nil, errno
	}
	defer f.disk.mu.Unlock()
	n := copy(dest, f.seen[min(offset, int64(len(f.seen))):])
	return fuse.ReadResultData(dest[:n]), 0
}

// Write implements fs.NodeWriter.
func (f *file) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	if errno := f.disk.begin(); errno != 0 {
		return 0, errno
	}
	defer f.disk.mu.Unlock()
	from, to := int(offset), int(offset)+len(data)
	if to > len(f.seen) {
		f.resize(to)
	}
	copy(f.seen[from:], data)
	f.touch(from, to)
	return uint32(len(data)), 0
}

// touch marks the pages of the byte range [from, to) as dirty.
func (f *file) touch(from, to int) {
	for page := from / pageSize; page*pageSize < to; page++ {
		f.dirty[page] = true
	}
	f.changed = time.Now()
}

func (f *file) resize(size int) {
	f.touch(min(size, len(f.seen)), max(size, len(f.seen)))
	f.seen = resized(f.seen, size)
}

// resized truncates data to size, or pads it with zeros.
func resized(data []byte, size int) []byte {
	if size <= len(data) {
		return data[:size]
	}
	return append(data, make([]byte, size-len(data))...)
}

// Getattr implements fs.NodeGetattrer.
func (f *file) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	if errno := f.disk.begin(); errno != 0 {
		return errno
	}
	defer f.disk.mu.Unlock()
	f.attributes(out)
	return 0
}

func (f *file) attributes(out *fuse.AttrOut) {
	out.Ino = f.StableAttr().Ino // the kernel finds sockets by inode number
	out.Mode, out.Nlink, out.Size, out.Blksize = f.mode, 1, uint64(len(f.seen)), pageSize
	out.Blocks = (out.Size + 511) / 512
	out.SetTimes(&f.changed, &f.changed, &f.changed)
}

// Setattr implements fs.NodeSetattrer.
func (f *file) Setattr(_ context.Context, _ fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if errno := f.disk.begin(); errno != 0 {
		return errno
	}
	defer f.disk.mu.Unlock()
	if size, ok := in.GetSize(); ok {
		f.resize(int(size))
	}
	if mode, ok := in.GetMode(); ok {
		f.mode = f.mode&syscall.S_IFMT | mode&0o7777
	}
	f.attributes(out)
	return 0
}

// Fsync implements fs.NodeFsyncer.
func (f *file) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	if errno := f.disk.begin(); errno != 0 {
		return errno
	}
	defer f.disk.mu.Unlock()
	if f.disk.fails(f.Path(nil)) {
		clear(f.dirty) // as in Linux, the pages count as clean from now on
		return syscall.EIO
	}
	f.store(1, nil)
	return 0
}

// store makes the fraction share of the dirty pages durable.
func (f *file) store(share float64, random *rand.Rand) {
	f.kept = resized(f.kept, len(f.seen))
	for page := range f.dirty {
		from := page * pageSize
		if from < len(f.seen) && (share == 1 || random.Float64() < share) {
			copy(f.kept[from:], f.seen[from:min(from+pageSize, len(f.seen))])
		}
	}
	clear(f.dirty)
}
