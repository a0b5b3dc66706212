package raft

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
)

// diskSpace refuses proposals when this node or a majority is out of disk space.
type diskSpace struct {
	node      *Node
	full      atomic.Int32 // other voters below the reserve, if that leaves no majority
	exhausted atomic.Int32 // the same, for proposals that free space
}

// recentReport is the maximum age of a report that is taken into account.
const recentReport = 4 * reportTimeout

// Room returns ErrDiskFull if proposals that need disk space are refused: this node is below its
// reserve, or it is the leader and no majority is above the reserve.
func (n *Node) Room() error { return n.space.roomAbove(n.cfg.MinFreeBytes, &n.space.full) }

// MajorityHasFree reports whether enough other voters for a majority have some bytes of disk space
// free, by their recent reports. Only the leader collects those regularly.
func (n *Node) MajorityHasFree(bytes uint64) bool { return n.space.fullOthers(bytes) == 0 }

// roomFor returns ErrDiskFull if there is no space for a proposal. One that frees space may use the
// reserve.
func (d *diskSpace) roomFor(proposal []byte) error {
	err := d.node.Room()
	if err == nil || !d.node.cfg.FreesRoom(proposal) {
		return err
	}
	return d.roomAbove(d.node.cfg.MinFreeBytes/freeingShare, &d.exhausted)
}

// roomAbove returns ErrDiskFull if this node has fewer than least bytes free, or if it leads and
// others, which is d.full or d.exhausted, says that full disks leave no majority.
func (d *diskSpace) roomAbove(least uint64, others *atomic.Int32) error {
	if err := d.node.log.reserve.checkFor(time.Now(), least); err != nil {
		return err
	}
	if full := others.Load(); full > 0 && d.node.isLeader() {
		return &Error{Op: "propose", Kind: ErrDiskFull, Cause: fmt.Errorf("the disks of %d other nodes are full", full),
			Hint: "free some space there; the nodes resume automatically"}
	}
	return nil
}

// fullOthers returns how many other voters have fewer than least bytes free, or 0 if a majority has
// enough.
func (d *diskSpace) fullOthers(least uint64) (full int32) {
	voters, able := 0, 0
	for _, s := range d.node.servers() {
		if s.Suffrage != hraft.Voter {
			continue
		}

		voters++
		latest, ok := d.node.members.reports.get(string(s.ID))
		switch recent := ok && time.Since(latest.at) < recentReport; {
		case string(s.ID) == d.node.cfg.NodeID:
			able++
		case recent && latest.FreeBytes < least:
			full++
		case recent && latest.Fault == "":
			able++
		}
	}

	if able > voters/2 {
		return 0
	}
	return full
}

// roomToAppend returns ErrDiskFull if a follower has no space for entries. Raft's own entries are
// always accepted.
func (s *logStore) roomToAppend(entries []*hraft.Log) error {
	size := uint64(0)
	for _, e := range entries {
		if e.Type == hraft.LogCommand {
			size += uint64(len(e.Data)) + entryOverhead
		}
	}

	if size == 0 || s.isLeader() { // roomFor has checked a leader's entries
		return nil
	}
	return s.reserve.checkFor(time.Now(), s.reserve.minimum/appendShare+writeAmplification*size)
}

// update counts the full disks. If this leader's disk is full, it transfers leadership to a voter
// with twice the reserve free.
func (d *diskSpace) update(ctx context.Context) {
	d.full.Store(d.fullOthers(d.node.cfg.MinFreeBytes))
	d.exhausted.Store(d.fullOthers(d.node.cfg.MinFreeBytes / freeingShare))
	if d.node.log.reserve.check(time.Now()) == nil {
		return
	}

	roomy := func(r report) bool { return r.FreeBytes >= 2*d.node.cfg.MinFreeBytes }
	d.node.members.makeWay(ctx, "the leader's disk is full", roomy)
}
