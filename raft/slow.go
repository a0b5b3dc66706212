package raft

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// A disk is slow if its last appendSamples appends have each taken slowAppend, and it has been so for slowFor.
	appendSamples = 5
	slowAppend    = 100 * time.Millisecond
	slowFor       = 3 * time.Second
	// slowMemory is how long an idle disk still counts as slow. It is shorter than the rounds before an alert.
	slowMemory = 90 * time.Second
	// byteTime is deducted from an append for each of its bytes, so that large mail makes no disk slow: 20 MB/s.
	byteTime = 50 * time.Nanosecond
	// muchFaster is the factor by which a voter's disk must beat a slow leader's.
	muchFaster = 4
	// yieldPause separates a slow leader's attempts to make way, each of which holds up proposals.
	yieldPause = 5 * time.Second
)

// diskSpeed describes a node's recent appends.
type diskSpeed struct {
	Slow    time.Duration // the fastest if the disk is slow, otherwise 0
	Slowest time.Duration // 0 if there were too few
}

// beats reports whether a disk is much faster than another, which is slow.
func (s diskSpeed) beats(other diskSpeed) bool {
	return s.Slowest > 0 && s.Slowest*muchFaster <= other.Slow
}

// appendTimes measures a disk by the appends to the log. It is safe for concurrent use.
type appendTimes struct {
	mu        sync.Mutex
	took      [appendSamples]time.Duration
	count     int
	slowSince time.Time // the start of the current run of slow appends, or zero
	lasting   bool      // that run has lasted for slowFor
	last      time.Time
}

func (a *appendTimes) note(began, ended time.Time, bytes int64) {
	a.mu.Lock()
	defer a.mu.Unlock()

	took := max(ended.Sub(began)-time.Duration(bytes)*byteTime, time.Microsecond)
	a.took[a.count%appendSamples] = took
	a.count++
	a.last = ended

	if took < slowAppend {
		a.slowSince = time.Time{}
	} else if a.slowSince.IsZero() {
		a.slowSince = began
	}
	a.lasting = took >= slowAppend && ended.Sub(a.slowSince) >= slowFor
}

func (a *appendTimes) speed() (s diskSpeed) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.count >= appendSamples {
		s.Slowest = slices.Max(a.took[:])
	}
	if fastest := slices.Min(a.took[:]); a.lasting && fastest >= slowAppend && time.Since(a.last) < slowMemory {
		s.Slow = fastest
	}
	return s
}

// yieldIfSlow transfers leadership if this node's disk is slow and another voter's is much faster.
func (l *membershipLoop) yieldIfSlow(ctx context.Context) {
	own := l.node.log.times.speed()
	if own.Slow == 0 || time.Since(l.yieldedAt) < yieldPause {
		return
	}

	faster := func(r report) bool { return r.Disk.beats(own) && r.FreeBytes >= 2*l.node.cfg.MinFreeBytes }
	if l.node.members.makeWay(ctx, "the leader's disk is slow", faster) {
		l.yieldedAt = time.Now()
	}
}
