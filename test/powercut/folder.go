package powercut

import (
	"context"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// folder is a directory. The names that processes see are the children of its inode.
type folder struct {
	fs.Inode
	disk    *disk
	mode    uint32
	changed time.Time
	kept    map[string]fs.InodeEmbedder // the durable entries
}

var (
	_ fs.NodeOnAdder   = (*folder)(nil)
	_ fs.NodeGetattrer = (*folder)(nil)
	_ fs.NodeSetattrer = (*folder)(nil)
	_ fs.NodeStatfser  = (*folder)(nil)
	_ fs.NodeCreater   = (*folder)(nil)
	_ fs.NodeMkdirer   = (*folder)(nil)
	_ fs.NodeMknoder   = (*folder)(nil)
	_ fs.NodeLinker    = (*folder)(nil)
	_ fs.NodeUnlinker  = (*folder)(nil)
	_ fs.NodeRmdirer   = (*folder)(nil)
	_ fs.NodeRenamer   = (*folder)(nil)
	_ fs.NodeFsyncer   = (*folder)(nil)
)

func newFolder(d *disk, mode uint32) *folder {
	return &folder{disk: d, mode: mode, changed: time.Now(), kept: map[string]fs.InodeEmbedder{}}
}

// OnAdd implements fs.NodeOnAdder. A directory starts with its durable entries.
func (d *folder) OnAdd(ctx context.Context) {
	for name, child := range d.kept {
		d.AddChild(name, d.inode(ctx, child), true)
	}
}

func (d *folder) inode(ctx context.Context, child fs.InodeEmbedder) *fs.Inode {
	mode := uint32(syscall.S_IFDIR)
	if f, ok := child.(*file); ok {
		mode = f.mode & syscall.S_IFMT
	}
	return d.NewPersistentInode(ctx, child, fs.StableAttr{Mode: mode})
}

// Getattr implements fs.NodeGetattrer.
func (d *folder) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	if errno := d.disk.begin(); errno != 0 {
		return errno
	}
	defer d.disk.mu.Unlock()
	d.attributes(out)
	return 0
}

func (d *folder) attributes(out *fuse.AttrOut) {
	out.Ino, out.Mode, out.Nlink = d.StableAttr().Ino, d.mode, 2
	out.SetTimes(&d.changed, &d.changed, &d.changed)
}

// Setattr implements fs.NodeSetattrer.
func (d *folder) Setattr(_ context.Context, _ fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if errno := d.disk.begin(); errno != 0 {
		return errno
	}
	defer d.disk.mu.Unlock()
	if mode, ok := in.GetMode(); ok {
		d.mode = syscall.S_IFDIR | mode&0o7777
	}
	d.attributes(out)
	return 0
}

// Statfs implements fs.NodeStatfser. The disk is never full.
func (d *folder) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	const blocks = 1 << 40 / pageSize
	out.Bsize, out.Frsize, out.NameLen = pageSize, pageSize, 255
	out.Blocks, out.Bfree, out.Bavail = blocks, blocks, blocks
	return 0
}

// Create implements fs.NodeCreater.
func (d *folder) Create(ctx context.Context, name string, _, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	inode, errno := d.Mknod(ctx, name, syscall.S_IFREG|mode, 0, out)
	return inode, nil, fuse.FOPEN_KEEP_CACHE, errno
}

// Mknod implements fs.NodeMknoder.
func (d *folder) Mknod(ctx context.Context, _ string, mode, _ uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return d.make(ctx, newFile(d.disk, mode), mode, out)
}

// Mkdir implements fs.NodeMkdirer.
func (d *folder) Mkdir(ctx context.Context, _ string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	mode |= syscall.S_IFDIR
	return d.make(ctx, newFolder(d.disk, mode), mode, out)
}

func (d *folder) make(ctx context.Context, child fs.InodeEmbedder, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if errno := d.disk.begin(); errno != 0 {
		return nil, errno
	}
	defer d.disk.mu.Unlock()
	now := time.Now()
	d.changed, out.Mode, out.Nlink = now, mode, 1
	out.SetTimes(&now, &now, &now)
	return d.inode(ctx, child), 0
}

// Link implements fs.NodeLinker.
func (d *folder) Link(_ context.Context, target fs.InodeEmbedder, _ string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	f, ok := target.(*file)
	if !ok {
		return nil, syscall.EPERM
	}
	if errno := d.disk.begin(); errno != 0 {
		return nil, errno
	}
	defer d.disk.mu.Unlock()
	var attributes fuse.AttrOut
	f.attributes(&attributes)
	out.Attr = attributes.Attr
	return f.EmbeddedInode(), 0
}

// Unlink implements fs.NodeUnlinker.
func (d *folder) Unlink(context.Context, string) syscall.Errno { return d.change() }

// change permits a change of the directory's entries, which the FUSE library then makes.
func (d *folder) change() syscall.Errno {
	if errno := d.disk.begin(); errno != 0 {
		return errno
	}
	d.changed = time.Now()
	d.disk.mu.Unlock()
	return 0
}

// Rmdir implements fs.NodeRmdirer.
func (d *folder) Rmdir(_ context.Context, name string) syscall.Errno {
	if !isEmpty(d.GetChild(name)) {
		return syscall.ENOTEMPTY
	}
	return d.change()
}

func isEmpty(n *fs.Inode) bool { return n == nil || len(n.Children()) == 0 }

// Rename implements fs.NodeRenamer.
func (d *folder) Rename(_ context.Context, _ string, to fs.InodeEmbedder, name string, flags uint32) syscall.Errno {
	switch over := to.EmbeddedInode().GetChild(name); {
	case flags != 0:
		return syscall.EINVAL
	case !isEmpty(over):
		return syscall.ENOTEMPTY
	}
	return d.change()
}

// Fsync implements fs.NodeFsyncer.
func (d *folder) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	if errno := d.disk.begin(); errno != 0 {
		return errno
	}
	defer d.disk.mu.Unlock()
	d.store()
	return 0
}

// store makes the directory's entries durable.
func (d *folder) store() {
	clear(d.kept)
	for name, child := range d.Children() {
		d.kept[name] = child.Operations()
	}
}
