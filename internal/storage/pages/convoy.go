package pages

import "time"

const (
	// slowReplication is the duration of a group from which clients are kept in a convoy.
	slowReplication = 10 * time.Millisecond
	// maxConvoyWait limits the wait for them, which is otherwise a quarter of that duration.
	maxConvoyWait = 25 * time.Millisecond
)

// convoy keeps busy clients in one group where the nodes are far apart. A commit that just misses a group
// waits for two round trips, so the next group briefly waits for the clients that the last one has answered.
type convoy struct {
	clients [2]int           // in or behind each of the last two groups
	took    [2]time.Duration // by those groups
	ended   time.Time        // the last of them
}

// note records a group that has just ended.
func (c *convoy) note(clients int, took time.Duration) {
	c.clients = [2]int{clients, c.clients[0]}
	c.took = [2]time.Duration{took, c.took[0]}
	c.ended = time.Now()
}

// wait returns how much longer a group with so many commits should wait. A lone client never does.
func (c *convoy) wait(commits int) time.Duration {
	took := min(c.took[0], c.took[1])
	if took < slowReplication || commits >= min(c.clients[0], c.clients[1]) {
		return 0
	}
	return min(took/4, maxConvoyWait) - time.Since(c.ended)
}
