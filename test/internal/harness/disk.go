package harness

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"trivet/internal/testkit/kernel"
	"trivet/internal/testkit/need"
)

// FilesOfNode are those whose fsyncs fail in [TestPowerCut], as [path.Match] has it.
var FilesOfNode = []string{"data/raft/*-*.wal", "data/raft/wal-meta.db", "data/raft/snapshot.next", "data/state/mail.db-wal", "data/state/packs/*.db-wal"}

// SmallDisk mounts a file system of some size, or skips the test.
func SmallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	need.Kernel(t, "a mounted tmpfs", kernel.MountMemory(dir, size))
	t.Cleanup(func() { kernel.Detach(dir) })
	return dir
}

// FillDisk takes all the space that is left, but for spare octets.
func FillDisk(t testing.TB, dir string, spare int64) (path string) {
	t.Helper()
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(dir, "ballast")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	// What is free changes while mail comes in: take it in pieces.
	for piece, size := int64(fs.Bavail)*int64(fs.Bsize)-spare, int64(0); piece >= 4096; {
		if kernel.Allocate(f, size, piece) != nil {
			piece /= 2
			continue
		}
		size += piece
	}
	return path
}
