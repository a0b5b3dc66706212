package raft

import (
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// withLongTimeouts makes elections by time-out take long.
func withLongTimeouts(cfg *Config) {
	cfg.HeartbeatTimeout = 20 * time.Second
	cfg.ElectionTimeout = 20 * time.Second
	cfg.LeaseTimeout = 5 * time.Second
}

func patientThree(t *testing.T) *testCluster {
	c := newCluster(t, withLongTimeouts)
	c.first("n1")
	for _, id := range []string{"n2", "n3"} {
		waitReady(t, c.join(id, nil).Node)
	}

	c.waitVoters(3)
	return c
}

// When the leader's process exits, the followers do not wait for the election timeout.
func TestAnEndedLeaderIsSucceededAtOnce(t *testing.T) {
	need.FullRun(t)
	c := patientThree(t)
	rest := c.followers()
	mustPropose(t, rest[0].Node, "before")
	term, began := rest[0].Status().Term, time.Now()
	c.crash(c.leader())

	for _, n := range rest {
		await.Success(t, "taken", func() error {
			_, err := n.Propose(testContext(t), []byte("after"))
			return err
		})
	}

	if took := time.Since(began); rest[0].Status().Term == term+1 && took > 20*time.Second {
		t.Errorf("nobody stood for election for %v", took)
	}
	c.waitConverged()
}

// Losing a connection to a running leader starts no early election.
func TestASilentLeaderIsLeftToTheTimeouts(t *testing.T) {
	need.FullRun(t)
	c := patientThree(t)

	leader, n := c.leader(), c.followers()[0]
	if n.failover.exited(leader.cfg.NodeID) || n.failover.exited("nobody") {
		t.Fatal("a leader that listens is taken for dead")
	}

	term := n.Status().Term
	n.failover.lost(leader.cfg.NodeID)
	n.failover.lost("another")

	for range cap(n.failover.suspects) + 2 { // once this many are taken, the first has been dealt with
		n.failover.suspects <- leader.cfg.NodeID
	}

	if now := n.Status().Term; now != term {
		t.Errorf("somebody stood for election: term %d, was %d", now, term)
	}
	mustPropose(t, n.Node, "still there")
}
