package raft

import (
	"testing"
	"time"
)

// shapedLink models a token bucket: it passes burst bytes at once, and then rate bytes a second.
type shapedLink struct {
	rate, burst float64
	roundTrip   time.Duration
}

// fill has a pacer write to the link for some time, as fast as it may. It returns the bytes that arrived, and the longest time
// that a heartbeat would have waited in the queue.
func (s shapedLink) fill(duration time.Duration) (arrived int64, wait time.Duration) {
	const step = 500 * time.Microsecond
	p := &pacer{ahead: DefaultHeartbeat / aheadOfHeartbeat}

	begun := time.Now()
	tokens := s.burst
	passed := make([]int64, 1+s.roundTrip/step) // after each step; acknowledged a round trip later
	for i := range int(duration / step) {
		arrived = passed[i]
		l := link{inFlight: p.written - arrived, packet: 1448, roundTrip: s.roundTrip}
		p.measure(begun.Add(time.Duration(i)*step), arrived, l, i > 0)
		p.written += max(0, p.window(l)-l.inFlight)

		before := passed[len(passed)-1]
		tokens = min(s.burst, tokens) + s.rate*step.Seconds()
		through := min(p.written, before+int64(tokens))
		tokens -= float64(through - before)
		passed = append(passed, through)
		wait = max(wait, time.Duration(float64(p.written-through)/s.rate*float64(time.Second)))
	}
	return arrived, wait
}

func TestPaceFillsALinkAndNotItsQueue(t *testing.T) {
	const mbit, lan = 1e6 / 8, 100 * time.Microsecond
	for name, s := range map[string]shapedLink{
		"thin":            {rate: mbit / 2, roundTrip: lan},
		"thin with burst": {rate: 2 * mbit, burst: 16 << 10, roundTrip: lan},
		"quick":           {rate: 1000 * mbit, roundTrip: lan},
		"near":            {rate: 100 * mbit, burst: 128 << 10, roundTrip: 5 * time.Millisecond},
		"far":             {rate: 20 * mbit, burst: 16 << 10, roundTrip: 30 * time.Millisecond},
	} {
		const tenure = 3 * time.Second
		awaitIndex, wait := s.fill(tenure)
		if wait > DefaultLease/2 {
			t.Errorf("%s: a heartbeat waits %v", name, wait)
		}
		if used := float64(awaitIndex) / s.rate / tenure.Seconds(); used < 0.85 {
			t.Errorf("%s: %.2f of the link is used, want at least 0.85", name, used)
		}
	}
}
