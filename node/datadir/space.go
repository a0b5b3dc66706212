package datadir

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// DiskSpace reports the free space of a file system, cached for one second.
type DiskSpace struct {
	Path string

	mu    sync.Mutex
	asked time.Time
	last  uint64
	known bool
}

// Free returns the bytes that are left to this user, or false if that is not known.
func (d *DiskSpace) Free(now time.Time) (uint64, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now.Sub(d.asked) < time.Second && !d.asked.IsZero() {
		return d.last, d.known
	}
	var stat unix.Statfs_t
	d.known = unix.Statfs(d.Path, &stat) == nil
	d.asked, d.last = now, stat.Bavail*uint64(stat.Bsize)
	return d.last, d.known
}
