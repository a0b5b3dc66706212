package gate

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// RecordEvery is how often a node writes the trusted time to its data directory.
const RecordEvery = time.Hour

const (
	day = 24 * time.Hour
	// maxJump is how far the system clock may be from the trusted time. It covers a weekend without
	// power.
	maxJump = 3 * day
	// maxSkew is how far apart two nodes' clocks may be and still agree.
	maxSkew = 10 * time.Minute
	// A jump ahead of up to maxOutage counts as an outage once nobody has corrected it for
	// outageWait. That is as long as removed accounts are kept, so none of them expires early.
	maxOutage  = 90 * day
	outageWait = 7 * day
)

// reading is a wall-clock time that advances with the monotonic clock.
type reading struct{ wall, taken time.Time }

func newReading(wall time.Time) *reading { return &reading{wall.Round(0), time.Now()} }

func (r *reading) now() time.Time { return r.wall.Add(time.Since(r.taken)) }

// peerClock is the last reading of another voter's system clock.
type peerClock struct {
	*reading
	steady bool // it had not jumped
}

// Clock compares the system clock with the last trusted time and with the other voters' clocks.
type Clock struct {
	system  func() time.Time
	trusted atomic.Pointer[reading]

	mu     sync.Mutex
	quorum int // other voters whose clocks must agree
	peers  map[string]peerClock
	steady *reading // taken when the system clock was last set
}

// NewClock returns a clock that trusts the current system time.
func NewClock(system func() time.Time) *Clock {
	c := &Clock{system: system, peers: map[string]peerClock{}, steady: newReading(system())}
	c.Trust(system())
	return c
}

// Trust declares that the time is now t.
func (c *Clock) Trust(t time.Time) { c.trusted.Store(newReading(t)) }

// Now returns the system time or, if that is far behind, the trusted time. Data that was stamped
// with a time long past would expire as soon as the clock is corrected.
func (c *Clock) Now() time.Time {
	now := c.system()
	if expected := c.trusted.Load().now(); expected.Sub(now) > maxJump {
		return expected.In(now.Location())
	}
	return now
}

// SetVoters names the other voters, and says how many of them make a majority with this node.
func (c *Clock) SetVoters(ids []string, quorum int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.quorum = quorum
	maps.DeleteFunc(c.peers, func(id string, _ peerClock) bool { return !slices.Contains(ids, id) })
}

// NotePeer records another voter's system time, and whether that had jumped.
func (c *Clock) NotePeer(id string, t time.Time, jumped bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peers[id] = peerClock{newReading(t), !jumped}
}

// ClockStatus is the JSON output of `trivet clock show`.
type ClockStatus struct {
	Time     time.Time `json:"time"`     // by the system clock
	Expected time.Time `json:"expected"` // the last trusted time, plus the running time since
	Jumped   bool      `json:"jumped"`   // the two are far apart
	// Disagree lists the nodes with another time, unless a majority has this node's.
	Disagree []string `json:"disagree,omitempty"`
	// Trusted is true if the clock has not jumped and a majority is known to agree with it.
	Trusted bool `json:"trusted"`

	vouched bool // a majority agrees, and includes a node that trusts this time
}

// Status judges the system clock.
func (c *Clock) Status() ClockStatus {
	s := ClockStatus{Time: c.system().Round(0), Expected: c.trusted.Load().now()}
	s.Jumped = s.Time.Sub(s.Expected).Abs() > maxJump
	c.mu.Lock()
	defer c.mu.Unlock()
	var disagree []string
	vouched := false
	for id, peer := range c.peers {
		if peer.now().Sub(s.Time).Abs() > maxSkew {
			disagree = append(disagree, id)
		} else if peer.steady {
			vouched = true
		}
	}
	if len(c.peers)-len(disagree) < c.quorum {
		slices.Sort(disagree)
		s.Disagree = disagree
		return s
	}
	s.Trusted = !s.Jumped
	s.vouched = vouched
	return s
}

// Advance moves the trusted time to the system time, unless that is in doubt. It reports whether it
// has accepted a jump. Call it regularly.
func (c *Clock) Advance() (accepted bool) {
	s := c.Status()
	gap := s.Time.Sub(s.Expected)
	outage := c.steadyFor(s.Time) >= outageWait && gap > 0 && gap <= maxOutage && s.Disagree == nil
	if !s.Trusted && !s.vouched && !outage {
		return false
	}
	c.Trust(s.Time)
	return s.Jumped
}

// steadyFor returns how long the system clock, which shows now, has run without being set.
func (c *Clock) steadyFor(now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.steady.now().Sub(now).Abs() > maxSkew {
		c.steady = newReading(now)
	}
	return time.Since(c.steady.taken)
}
