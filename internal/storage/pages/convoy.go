package pages

import "time"

const (
	// slowReplication is the duration of a group from which clients are kept in a convoy.
	slowReplication = 10 * time.Millisecond
	// maxConvoyWait limits the wait for them, which is otherwise half of that duration.
	maxConvoyWait = 50 * time.Millisecond
	// After maxMisses groups in a row have left without them, only every retryEvery-th waits. Clients that pause
	// between commits would gain nothing.
	maxMisses  = 3
	retryEvery = 8
)

// convoy keeps busy clients in one group where the nodes are far apart. A commit that just misses a group
// waits for two round trips, so the next group briefly waits for the clients that the last one has answered.
type convoy struct {
	clients [2]int           // in or behind each of the last two groups
	took    [2]time.Duration // by those groups
	ended   time.Time        // the last of them
	misses  int
}

// note records a group that has just ended, and the commits that are queued behind it.
func (c *convoy) note(commits, behind int, took time.Duration) {
	c.misses++
	if c.complete(commits) {
		c.misses = 0
	}

	c.clients = [2]int{commits + behind, c.clients[0]}
	c.took = [2]time.Duration{took, c.took[0]}
	c.ended = time.Now()
}

func (c *convoy) complete(commits int) bool { return commits >= min(c.clients[0], c.clients[1]) }

// wait returns how much longer a group with so many commits should wait. A lone client never does.
func (c *convoy) wait(commits int) time.Duration {
	took := min(c.took[0], c.took[1])
	if took < slowReplication || c.complete(commits) || c.misses >= maxMisses && c.misses%retryEvery != 0 {
		return 0
	}
	return min(took/2, maxConvoyWait) - time.Since(c.ended)
}
