package raft

import (
	"context"
	"errors"
	"math"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// maxRetainedBytes limits how much log Config.Retain can keep.
	maxRetainedBytes = 1 << 30
	// releaseTimeout is how long Discard waits for Config.Retain to release entries.
	releaseTimeout = time.Minute
)

// ErrTruncated means that the log no longer has an entry.
var ErrTruncated = errors.New("the entry is no longer in the log")

// Command returns the proposal at an applied index, or nil for one of Raft's own entries, and the
// time on the leader's clock at which it was appended.
func (n *Node) Command(index uint64) (data []byte, appended time.Time, err error) {
	if index > n.applier.applied.Load() {
		return nil, appended, &Error{Op: partRead, Kind: ErrUnavailable, Hint: "the entry is not applied yet"}
	}

	var entry hraft.Log
	if err = n.log.read(index, &entry); errors.Is(err, hraft.ErrLogNotFound) {
		err = ErrTruncated
	}
	if err != nil || entry.Type != hraft.LogCommand {
		return nil, entry.AppendedAt, err
	}
	return entry.Data, entry.AppendedAt, nil
}

func retainNothing() uint64 { return math.MaxUint64 }

// retain makes the next truncation keep the entries from first on, if the disk can afford them
// until the snapshot after it.
func (s *logStore) retain(first uint64) {
	limit := int64(maxRetainedBytes)
	if free, err := s.reserve.available(time.Now()); err == nil {
		limit = min(limit, (int64(free)-2*int64(s.reserve.minimum))/2-s.threshold)
	}
	if last := s.last.Load(); first <= last && s.tailBytes(last-first+1) > limit {
		first = 0
	}

	s.retained.Store(first)
}

// awaitRelease waits until Config.Retain no longer asks for the entry at index.
func (c Config) awaitRelease(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	for wait := (backoff{}); c.Retain() <= index; {
		if !wait.wait(ctx) {
			return &Error{Op: "discard the log", Kind: ErrUnavailable, Hint: "it has not been backed up yet"}
		}
	}
	return nil
}
