package replica

import (
	"context"
	"errors"
	"time"

	"trivet/node/config"
	"trivet/raft"
	"trivet/storage"
)

// How long a node waits for itself.
const (
	readyPoll = 5 * time.Millisecond
	// electionTimeout is how long a new message waits for a leader: some elections.
	electionTimeout = 2 * time.Second
)

// WaitReady waits until the log is ready, and returns why it cannot when ctx ends before.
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
			return StorageError(err)
		case <-tick.C:
		}
	}
}

// Healthy says whether mail can be accepted. It waits for an election, so that senders need not
// come back for that.
func (r *Replica) Healthy(ctx context.Context) error {
	err := r.Raft.Ready()
	if errors.Is(err, raft.ErrNoQuorum) {
		patience, cancel := context.WithTimeout(ctx, electionTimeout)
		defer cancel()
		if err := r.WaitReady(patience); err != nil {
			return err
		}
	} else if err != nil {
		return StorageError(err)
	}
	return r.Room()
}

// Room says why no mail is accepted though the node does its work, or nil: its disk is full, or
// those of too many others are.
func (r *Replica) Room() error {
	if r.Raft.Room() != nil {
		return &storage.Error{Op: "accept mail", Kind: storage.KindDiskFull, Hint: HintDiskFull}
	}
	return nil
}

// diskLow reports whether the disk will soon be full, whatever is kept free.
func (r *Replica) diskLow() bool {
	free, ok := r.Disk.Free(time.Now())
	return ok && free < 2*uint64(max(r.Settings.DiskReserve, config.DefaultDiskReserve))
}

// ReadBarrier waits until this node has all that was acknowledged before. Like a change, it waits
// for an election; a node that has long been cut off refuses at once.
func (r *Replica) ReadBarrier(ctx context.Context) error {
	deadline := time.Now().Add(proposeTimeout)
	for pause := leastRetry; ; pause = min(2*pause, mostRetry) {
		_, err := r.Raft.ReadIndex(ctx)
		if err == nil {
			return nil
		}
		if !r.electing(err) || time.Now().After(deadline) || !awaitLeader(ctx, r.Raft, pause) {
			return StorageError(err)
		}
	}
}

// electing reports whether a read may have failed because leadership is moving. A leader that has
// just been elected, or lost while it was asked, is unavailable.
func (r *Replica) electing(err error) bool {
	s := r.Raft.Status()
	return s.Fault == nil && s.Heard >= 0 && s.Heard < proposeTimeout &&
		(leadershipMoved(err) || errors.Is(err, raft.ErrUnavailable))
}

// StatusTimeout is how long the others may take to answer before this node says what it knows
// itself.
const StatusTimeout = 2 * time.Second
