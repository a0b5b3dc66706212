package engine

import (
	"math"
	"sync"
	"time"
)

const (
	// A difference of more than clockJump between the wall clock and elapsed time counts as a jump.
	clockJump = time.Minute
	// TrustAgain is how long expiry by wall-clock age is suspended after the clock has jumped. It
	// gives an operator time to correct the clock.
	TrustAgain = 24 * time.Hour
)

// clockCheck detects jumps of the wall clock. Retention periods of days outlast the process and
// must use the wall clock, so a jump forward would expire everything.
type clockCheck struct {
	mu       sync.Mutex // protects the fields below
	checked  bool
	wall     time.Time     // at the last check
	uptime   time.Duration // at the last check
	jumped   bool
	jumpedAt time.Duration // uptime of the last jump
}

// note checks the clock, and returns the time since its last jump, or the maximum duration if it
// never jumped.
func (c *clockCheck) note(now time.Time, uptime time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()

	now = now.Round(0) // without its monotonic part
	off := now.Sub(c.wall) - (uptime - c.uptime)
	if c.checked && off.Abs() > clockJump {
		c.jumped = true
		c.jumpedAt = uptime
	}

	c.checked = true
	c.wall = now
	c.uptime = uptime

	if !c.jumped {
		return math.MaxInt64
	}
	return uptime - c.jumpedAt
}

// MayExpire reports whether data may be deleted because of its age; see storage.Config.
func (e *Engine) MayExpire() bool { return e.cfg.MayExpire == nil || e.cfg.MayExpire() }

// TrustClock ends the wait of [TrustAgain], because the clock is known to be right.
func (e *Engine) TrustClock() {
	c := &e.housekeeper.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checked = false
	c.jumped = false
}
