package flow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const roundTrip = 40 * time.Millisecond

// link passes one write at a time, and answers it a round trip later.
type link struct {
	Control
	perPart   time.Duration
	roundTrip time.Duration // 0 stands for roundTrip
	small     atomic.Uint64

	mu           sync.Mutex
	free         time.Time
	flying, most int
}

func (l *link) pass(d time.Duration, parts int) {
	l.mu.Lock()
	l.free = time.Now().Add(max(time.Until(l.free), 0) + d)
	wait := time.Until(l.free) + cmp.Or(l.roundTrip, roundTrip)
	l.flying += parts
	l.most = max(l.most, l.flying)
	l.mu.Unlock()

	time.Sleep(wait)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.flying -= parts
}

// takeMost returns the most parts that were in flight since its last call.
func (l *link) takeMost() int {
	l.mu.Lock()
	defer l.mu.Unlock()

	most := l.most
	l.most = 0
	return most
}

func (l *link) writeSmall() time.Duration {
	began := time.Now()
	l.pass(0, 0)
	l.small.Add(1)
	return time.Since(began)
}

func (l *link) upload(t *testing.T, parts int) time.Duration {
	began := time.Now()
	sent := make([]int, parts)
	err := l.Send(t.Context(), parts, l.small.Load, func(_ context.Context, n int) error {
		sent[n]++
		l.pass(l.perPart, 1)
		return nil
	})
	if err != nil || slices.Min(sent) != 1 || slices.Max(sent) != 1 {
		t.Errorf("got %v, and the parts sent %v times; want each once", err, sent)
	}
	return time.Since(began)
}

func TestLongLinkIsFilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{perPart: time.Millisecond}
		l.Observe(l.writeSmall())
		if took := l.upload(t, 32); took > 4*roundTrip {
			t.Errorf("32 parts took %v, want at most four round trips", took)
		}

		l.perPart = 0
		if l.upload(t, 500); l.most != Step*maxSteps {
			t.Errorf("%d parts were in flight, want %d", l.most, Step*maxSteps)
		}
	})
}

func TestSlowLinkHasOneStepInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{perPart: 100 * time.Millisecond}
		l.Observe(l.writeSmall())
		if took, want := l.upload(t, 32), 32*l.perPart+roundTrip; took != want || l.most != Step {
			t.Errorf("%d parts were in flight for %v, want %d for %v", l.most, took, Step, want)
		}
	})
}

func TestSmallWritesHardlyWait(t *testing.T) {
	for _, perPart := range []time.Duration{1, 3, 10, 30, 500} {
		synctest.Test(t, func(t *testing.T) {
			l := &link{perPart: perPart * time.Millisecond}
			l.Observe(l.writeSmall())

			var done atomic.Bool
			go func() {
				l.upload(t, 200)
				done.Store(true)
			}()

			var longest time.Duration
			for !done.Load() {
				longest = max(longest, l.writeSmall()-roundTrip)
			}
			if most := Step*l.perPart + overlap; longest > most {
				t.Errorf("with %v for a part, a write waited %v, want at most %v", l.perPart, longest, most)
			}
		})
	}
}

func TestStepsAreWideOnlyWithoutSmallWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{perPart: time.Millisecond, roundTrip: time.Millisecond}
		l.Observe(l.writeSmall())
		mostInFlight := func() int {
			l.takeMost()
			l.upload(t, 48)
			l.writeSmall() // the command that claims the parts
			return l.takeMost()
		}
		if most := mostInFlight(); most < wideStep {
			t.Errorf("alone, %d parts were in flight, want at least %d", most, wideStep)
		}

		var done atomic.Bool
		var writer sync.WaitGroup
		l.writeSmall()
		writer.Go(func() {
			for !done.Load() {
				l.writeSmall()
			}
		})
		most := max(mostInFlight(), mostInFlight())
		done.Store(true)
		writer.Wait()
		if most > 3*Step {
			t.Errorf("beside small writes, %d parts were in flight, want at most %d", most, 3*Step)
		}

		time.Sleep(narrowFor)
		if most := mostInFlight(); most < wideStep {
			t.Errorf("afterwards, %d parts were in flight, want at least %d", most, wideStep)
		}
	})
}

func TestErrorEndsTheUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Control
		var ended atomic.Int64
		full := errors.New("full")

		err := c.Send(t.Context(), 100, new(atomic.Uint64).Load, func(_ context.Context, n int) error {
			defer ended.Add(1)
			if n == 0 {
				time.Sleep(time.Millisecond)
				return full
			}
			time.Sleep(time.Second)
			return nil
		})
		if err != full || ended.Load() != Step {
			t.Errorf("got %v after %d parts, want %v after %d", err, ended.Load(), full, Step)
		}
	})
}
