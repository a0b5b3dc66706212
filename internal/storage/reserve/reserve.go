// Package reserve keeps jobs that write large files from taking the disk space that a running node
// needs to accept mail.
package reserve

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxMargin is left above the reserve: room for a log segment, for the mail that arrives
	// meanwhile, and for what a job writes before it notices that it must stop.
	maxMargin = 64 << 20
	// pollInterval is how often the free space is read while a job runs.
	pollInterval = 5 * time.Millisecond
)

// Disk is the file system of a running node. The zero value stands for no node, and refuses nothing.
type Disk struct {
	Dir   string // the data directory
	Bytes int64  // free space below which the node refuses mail
}

// Room returns how many bytes can be written at path, which need not exist yet, as far as the node
// is concerned.
func (d Disk) Room(path string) int64 {
	if !d.Shares(path) {
		return math.MaxInt64
	}
	return d.room()
}

// Check returns an error unless there is room for size bytes at path.
func (d Disk) Check(path string, size int64) error {
	room := d.Room(path)
	if room > size {
		return nil
	}
	if size == 0 {
		return d.refuse(path, "there is no room for this")
	}
	return d.refuse(path, fmt.Sprintf("this needs %d MiB, and there is room for %d MiB",
		(size+1<<20-1)>>20, room>>20))
}

// Guard runs a job that writes at path, and cancels it before it reaches the reserve.
func (d Disk) Guard(ctx context.Context, path string, job func(context.Context) error) error {
	if !d.Shares(path) {
		return job(ctx)
	}
	if err := d.Check(path, 0); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	full := d.refuse(path, "stopped, because the disk is nearly full")
	go func() {
		if d.awaitFull(ctx) {
			cancel(full)
		}
	}()
	err := job(ctx)
	if err != nil && errors.Is(context.Cause(ctx), full) {
		return full
	}
	return err
}

// awaitFull reports whether the room was used up before ctx ended.
func (d Disk) awaitFull(ctx context.Context) bool {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
			if d.room() == 0 {
				return true
			}
		}
	}
}

func (d Disk) refuse(path, problem string) error {
	next := "free space there, or write to another disk"
	if path == d.Dir {
		next = "free space there"
	}
	return fmt.Errorf("%s: %d MiB stay free for incoming mail on the disk of %s; %s, "+
		"and run this again", problem, d.floor()>>20, d.Dir, next)
}

// floor is the free space that no job may take.
func (d Disk) floor() int64 { return d.Bytes + min(d.Bytes, maxMargin) }

// room returns how many bytes jobs may still write.
func (d Disk) room() int64 {
	var stat unix.Statfs_t
	if unix.Statfs(d.Dir, &stat) != nil {
		return math.MaxInt64
	}
	return max(int64(stat.Bavail)*int64(stat.Bsize)-d.floor(), 0)
}

// File systems whose volumes have device numbers of their own, but share their free space.
const (
	btrfsMagic = 0x9123683e
	zfsMagic   = 0x2fc12fc1
)

// Shares reports whether a file at path takes space from the node.
func (d Disk) Shares(path string) bool {
	path, err := filepath.Abs(path)
	var ours, theirs unix.Stat_t
	if err != nil || unix.Stat(d.Dir, &ours) != nil {
		return false
	}
	for unix.Stat(path, &theirs) != nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
	}
	if ours.Dev == theirs.Dev {
		return true
	}
	var a, b unix.Statfs_t
	if unix.Statfs(d.Dir, &a) != nil || unix.Statfs(path, &b) != nil || a.Type != b.Type {
		return false
	}
	pooled := uint32(a.Type) == btrfsMagic || uint32(a.Type) == zfsMagic
	gap := int64(a.Bavail)*int64(a.Bsize) - int64(b.Bavail)*int64(b.Bsize)
	return pooled && max(gap, -gap) < maxMargin
}
