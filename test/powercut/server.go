package powercut

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"trivet/internal/testkit/kernel"
)

// mountVariable names the environment variable that makes the test binary serve the file system.
// Its value is the mount point.
const mountVariable = "TRIVET_TEST_POWERCUT"

func init() {
	if dir := os.Getenv(mountVariable); dir != "" {
		serve(dir, os.Stdin, os.Stdout)
		os.Exit(0)
	}
}

// serve mounts an empty disk and executes commands until the input ends. Each command and each
// reply is one line.
func serve(dir string, orders io.Reader, answers io.Writer) {
	d := &disk{dir: dir}
	d.root = newFolder(d, syscall.S_IFDIR|0o700)
	fmt.Fprintln(answers, answerOf(d.mount()))
	for lines := bufio.NewScanner(orders); lines.Scan(); {
		fmt.Fprintln(answers, answerOf(d.obey(lines.Text())))
	}
	_ = d.unmount() // the test has ended
}

func answerOf(err error) string {
	if err != nil {
		return err.Error()
	}
	return "ok"
}

// disk holds the state that all files share.
type disk struct {
	dir    string
	root   *folder
	server *fuse.Server

	mu      sync.Mutex // guards all contents and the fields below
	off     bool
	pattern string // path.Match pattern of the file whose fsync is to fail
	after   int    // matching fsyncs that succeed first
	failed  int
}

// obey executes a command sent by [Disk].
func (d *disk) obey(order string) error {
	var pattern string
	var after int
	var seed uint64
	var share float64
	switch {
	case scan(order, "fail %s %d", &pattern, &after):
		d.mu.Lock()
		defer d.mu.Unlock()
		d.pattern, d.after = pattern, after
		return nil
	case order == "failed":
		d.mu.Lock()
		defer d.mu.Unlock()
		return fmt.Errorf("%d", d.failed)
	case scan(order, "cut %d %g", &seed, &share):
		d.cut(rand.New(rand.NewPCG(seed, 1)), share)
		return nil
	case order == "on":
		return errors.Join(d.unmount(), d.mount())
	}
	return fmt.Errorf("unknown command %q", order)
}

func scan(order, format string, into ...any) bool {
	n, err := fmt.Sscanf(order, format, into...)
	return err == nil && n == len(into)
}

func (d *disk) mount() error {
	d.mu.Lock()
	d.off = false
	d.mu.Unlock()
	forever := time.Hour // all changes go through this mount
	var err error
	d.server, err = fs.Mount(d.dir, d.root, &fs.Options{EntryTimeout: &forever, AttrTimeout: &forever,
		UID: uint32(os.Getuid()), GID: uint32(os.Getgid()),
		MountOptions: fuse.MountOptions{DirectMount: true, FsName: "powercut", Name: "powercut", MaxWrite: 1 << 20, DisableXAttrs: true,
			DisableSplice: true}})
	return err
}

// unmount detaches the file system, even if it is still in use.
func (d *disk) unmount() error {
	if d.server == nil {
		return nil
	}
	if kernel.Detach(d.dir) == nil {
		return nil
	}
	return d.server.Unmount() // through fusermount, which needs no privileges
}

// begin takes the lock for one operation, or returns EIO if the power is off.
func (d *disk) begin() syscall.Errno {
	d.mu.Lock()
	if d.off {
		d.mu.Unlock()
		return syscall.EIO
	}
	return 0
}

// fails reports whether this fsync of the named file must fail. The caller holds mu.
func (d *disk) fails(name string) bool {
	if matches, err := path.Match(d.pattern, name); err != nil || !matches {
		return false
	}
	if d.after--; d.after >= 0 {
		return false
	}
	d.pattern = ""
	d.failed++
	return true
}

// cut turns the power off. If share is above 0, some unsynced data is written first.
func (d *disk) cut(random *rand.Rand, share float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.off = true
	if share > 0 {
		d.drain(d.root, random, share)
	}
	survivors := map[fs.InodeEmbedder]fs.InodeEmbedder{}
	d.root = d.root.survivor(survivors)
}

// drain makes some unsynced data durable: the entries of random directories, and the fraction share
// of the dirty pages of random files.
func (d *disk) drain(f *folder, random *rand.Rand, share float64) {
	if random.IntN(2) == 0 {
		f.store()
	}
	for _, child := range f.Children() {
		switch child := child.Operations().(type) {
		case *folder:
			d.drain(child, random, share)
		case *file:
			if random.IntN(4) > 0 {
				child.store(share, random)
			}
		}
	}
}

// survivor returns a copy of the directory with only its durable contents. known maps the nodes
// already copied, to preserve hard links.
func (d *folder) survivor(known map[fs.InodeEmbedder]fs.InodeEmbedder) *folder {
	after := newFolder(d.disk, d.mode)
	for name, child := range d.kept {
		if known[child] == nil {
			switch child := child.(type) {
			case *folder:
				known[child] = child.survivor(known)
			case *file:
				f := newFile(d.disk, child.mode)
				f.seen, f.kept = append([]byte{}, child.kept...), child.kept
				known[child] = f
			}
		}
		after.kept[name] = known[child]
	}
	return after
}
