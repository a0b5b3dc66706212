package failover

import "time"

// The operations that set the preferred leader, and that only show it.
const (
	OpPrefer     = "cluster.prefer"
	OpPreference = "cluster.prefer.show"
)

// PreferRequest is the request of [OpPrefer].
type PreferRequest struct {
	Node string `json:"node"`
	Off  bool   `json:"off" help:"prefer no node"`
}

// Preference is the result of [OpPrefer] and [OpPreference].
type Preference struct {
	Preferred string `json:"preferred"` // empty if any node may lead
	Leader    string `json:"leader"`
	Obstacle  string `json:"obstacle"` // why the preferred node cannot lead now, or empty
}

// probationTime is how long the preferred node must be healthy before it leads.
const probationTime = 5 * time.Second

// Probation decides when the preferred node gets the leadership. Its time doubles with each further
// attempt, so that a node that keeps losing the leadership causes few elections.
type Probation struct {
	healthySince time.Time // zero while the node is not healthy
	attempts     int
	lastAttempt  time.Time
}

// Observe records whether the node is healthy, and reports whether to transfer the leadership now.
func (p *Probation) Observe(healthy bool, now time.Time) bool {
	if !healthy {
		p.healthySince = time.Time{}
		return false
	}

	if p.healthySince.IsZero() {
		p.healthySince = now
	}
	if now.Sub(p.lastAttempt) >= forgetAfter {
		p.attempts = 0
	}
	if now.Sub(p.healthySince) < probationTime<<min(p.attempts, maxDoublings) {
		return false
	}

	*p = Probation{attempts: p.attempts + 1, lastAttempt: now}
	return true
}
