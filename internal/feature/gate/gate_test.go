package gate

import (
	"testing"
	"testing/synctest"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature/gate/state"
	"trivet/storage/storagetest"
)

const year = 365 * day

// jumpedClock returns a clock whose system time has just changed by offset.
func jumpedClock(offset *time.Duration) *Clock {
	c := NewClock(func() time.Time { return time.Now().Round(0).Add(*offset) })
	c.Trust(time.Now())
	return c
}

func TestCheck(t *testing.T) {
	f := storagetest.NewFixture(t)
	for _, c := range []struct {
		mode   state.Mode
		copied bool
		jump   time.Duration
		want   [5]error // by effect
	}{
		{state.Trial, false, 0, [5]error{nil, ErrTrial, ErrTrial, ErrTrial, ErrTrial}},
		{state.Trial, true, 0, [5]error{nil, ErrTrial, ErrTrial, ErrTrial, ErrTrial}},
		{state.Copy, false, 0, [5]error{nil, nil, ErrCopy, ErrCopy, ErrCopy}},
		{state.Active, true, 0, [5]error{nil, nil, ErrCopy, ErrCopy, ErrCopy}},
		{state.Active, false, year, [5]error{nil, nil, nil, nil, ErrClock}},
		{state.Active, false, 0, [5]error{}},
	} {
		f.Must(f.Gate.SetMode(t.Context(), c.mode))
		g := Gate{Clock: jumpedClock(&c.jump), State: f.Gate}
		g.Copied.Store(c.copied)
		for i, want := range c.want {
			if got := g.Check(work.Internal + work.Effect(i)); got != want {
				t.Errorf("%+v: effect %d gives %v", c, i, got)
			}
		}
		g.Single = true
		if held := g.Holds(work.Resumed); held != (c.mode == state.Trial) {
			t.Errorf("%+v: a single node holds resumed work: %t", c, held)
		}
	}
}

func TestJumps(t *testing.T) {
	for _, c := range []struct {
		jump, running time.Duration
		trusted       bool
	}{
		{0, year, true},
		{2 * day, 0, true},
		{-2 * day, 0, true},
		{30 * day, 6 * day, false},
		{30 * day, 7 * day, true},
		{-30 * day, year, false},
		{2 * year, year, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var offset time.Duration
			clock := jumpedClock(&offset)
			time.Sleep(year) // the time before a jump does not count towards accepting it
			offset = c.jump
			clock.Advance()
			time.Sleep(c.running)
			clock.Advance()
			if s := clock.Status(); s.Trusted != c.trusted {
				t.Errorf("%+v: %+v", c, s)
			}
			offset = 0
			if !c.trusted && !clock.Status().Trusted {
				t.Errorf("%+v: the corrected clock is in doubt", c)
			}
		})
	}
}

func TestNowIgnoresAClockFarBehind(t *testing.T) {
	for jump, want := range map[time.Duration]time.Duration{-year: 0, -time.Hour: -time.Hour, year: year} {
		synctest.Test(t, func(t *testing.T) {
			clock := jumpedClock(&jump)
			time.Sleep(day)
			if got := time.Until(clock.Now()); got != want {
				t.Errorf("after a jump of %v, Now is off by %v", jump, got)
			}
		})
	}
}

func TestPeers(t *testing.T) {
	type peers map[string]time.Duration
	for name, c := range map[string]struct {
		own             time.Duration
		peers           peers
		jumped, trusted bool
	}{
		"nobody has answered":    {},
		"a majority agrees":      {peers: peers{"b": time.Minute, "c": year}, trusted: true},
		"ahead of the others":    {own: time.Hour, peers: peers{"b": 0, "c": 0}},
		"behind the only other":  {own: -time.Hour, peers: peers{"b": 0}},
		"a removed node agrees":  {peers: peers{"b": day, "removed": 0}},
		"all have jumped":        {own: year, peers: peers{"b": year, "c": year}, jumped: true},
		"only this node was off": {own: year, peers: peers{"b": year}, trusted: true},
	} {
		clock := jumpedClock(&c.own)
		for id, offset := range c.peers {
			clock.NotePeer(id, time.Now().Add(offset), c.jumped)
		}
		clock.SetVoters([]string{"b", "c"}, 1)
		clock.Advance()
		if s := clock.Status(); s.Trusted != c.trusted {
			t.Errorf("%s: %+v", name, s)
		}
	}
}
