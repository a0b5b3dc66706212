package replica

import (
	"context"
	"errors"
	"time"

	"trivet/internal/base/timing"
	"trivet/node/config"
	"trivet/raft"
	"trivet/storage"
)

// Timing of the waits for readiness.
const (
	readyPoll = 5 * time.Millisecond
	// electionSlack is how much longer than an election an incoming message waits for a leader.
	electionSlack = time.Second
)

// WaitReady waits until the Raft log is ready. If ctx ends first, it returns the reason why the log
// is not ready.
func (r *Replica) WaitReady(ctx context.Context) error {
	tick := time.NewTicker(readyPoll)
	defer tick.Stop()
	for {
		err := r.Raft.Ready()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return serviceError(err)
		case <-tick.C:
		}
	}
}

// LacksState reports whether the node must fetch the state from others, because it is joining or its
// own is damaged.
func (r *Replica) LacksState() bool { return r.Dir.Joining() || r.Store.Damaged() != nil }

// Healthy returns nil if mail can be accepted. It waits briefly for an election, so that senders
// need not retry because of one.
func (r *Replica) Healthy(ctx context.Context) error {
	err := r.Raft.Ready()
	if errors.Is(err, raft.ErrNoQuorum) {
		limited, cancel := context.WithTimeout(ctx, timing.Leaderless(time.Duration(r.Settings.Heartbeat))+electionSlack)
		defer cancel()
		if err := r.WaitReady(limited); err != nil {
			return err
		}
	} else if err != nil {
		return serviceError(err)
	}
	return r.Room()
}

// Room returns an error if mail must be refused because the disk of this node, or of too many
// others, is full.
func (r *Replica) Room() error {
	if r.Raft.Room() != nil {
		return &storage.Error{Op: "accept mail", Kind: storage.KindDiskFull, Hint: HintDiskFull}
	}
	return nil
}

// diskLow reports whether the free space is below twice the disk reserve, or twice its default if
// that is larger.
func (r *Replica) diskLow() bool {
	free, ok := r.Disk.Free(time.Now())
	return ok && free < 2*uint64(max(r.Settings.DiskReserve, config.DefaultDiskReserve))
}

// DiskWarning returns the free bytes below which a node's disk counts as nearly full.
func (r *Replica) DiskWarning() uint64 { return 16 * max(uint64(r.Settings.DiskReserve), 64<<20) }

// diskFilling reports whether this node's disk is nearly full.
func (r *Replica) diskFilling() bool {
	free, ok := r.Disk.Free(time.Now())
	return ok && free < r.DiskWarning()
}

// ReadBarrier waits until this node has applied every write acknowledged before the call. Like a
// write, it waits for an election, but it fails at once on a node that has long been cut off.
func (r *Replica) ReadBarrier(ctx context.Context) error {
	deadline := time.Now().Add(proposeTimeout)
	for tries := 1; ; tries++ {
		err := r.readIndex(ctx)
		if err == nil {
			return nil
		}
		pause := electionBackoff.After(tries)
		if !r.electing(err) || time.Now().After(deadline) || !awaitLeader(ctx, r.Raft, pause) {
			return serviceError(err)
		}
	}
}

// SQLBarrier is like ReadBarrier, but costs the only voter nothing, and lets it read after a fault.
func (r *Replica) SQLBarrier(ctx context.Context) error {
	if r.Raft.KnowsAllWrites() {
		return nil
	}
	return r.ReadBarrier(ctx)
}

// readIndex is one attempt of ReadBarrier. Concurrent readers share their question to the leader, and the leader's
// readers their round of heartbeats.
func (r *Replica) readIndex(ctx context.Context) error {
	ask := func(ctx context.Context) error {
		_, err := r.Raft.ReadIndex(ctx)
		return err
	}
	if r.Raft.Single() {
		return ask(ctx)
	}

	err := r.reads.Do(ctx, ask)
	if err != nil && err == ctx.Err() {
		return &raft.Error{Op: "read index", Kind: raft.ErrUnavailable, Cause: err}
	}
	return err
}

// electing reports whether a read may have failed because of a leader change. A leader that was
// just elected, or deposed during the request, reports ErrUnavailable.
func (r *Replica) electing(err error) bool {
	s := r.Raft.Status()
	return s.Fault == nil && s.Heard >= 0 && s.Heard < proposeTimeout &&
		(leadershipMoved(err) || errors.Is(err, raft.ErrUnavailable))
}

// StatusTimeout is how long a status query waits for other nodes before it falls back to this
// node's own view.
const StatusTimeout = 2 * time.Second
