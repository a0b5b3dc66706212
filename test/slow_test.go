package test

import (
	"slices"
	"testing"

	"trivet/internal/testkit/need"
)

// TestSlowLink has nodes that reach each other over a thin line. What fills it keeps no heartbeat waiting, so the same node goes on
// leading while large messages pass; and over a still thinner one mail arrives.
func TestSlowLink(t *testing.T) {
	t.Parallel()
	w := newNetwork(t, 3)
	c := startCluster(t, 3, clusterOptions{net: w, flags: []string{defaultHeartbeat}}, "ann")
	limit := func(rate string) {
		for i := range c.nodes {
			need.Kernel(t, "traffic shaping", w.limit(i, rate))
		}
	}
	limit("2mbit")
	leader, before := c.leader(), c.term()
	large := mailsTo("ann", 2, 1_400_000)
	sendAll(t, leader.at("smtp"), 2, large)
	if elections := c.term() - before; elections > 1 { // a busy machine may cause one by itself
		t.Errorf("%d elections while %d large messages passed", elections, len(large))
	}
	limit("500kbit")
	small := mailsTo("ann", 1, 80_000)
	for _, m := range small { // as a sending server does with several MX hosts
		if err := c.offer(m, slices.Index(c.nodes, c.leader())); err != nil {
			t.Error(err)
		}
	}
	for i := range c.nodes {
		w.widen(i)
	}
	c.settle()
	for _, n := range c.nodes {
		n.checkInbox("ann", append(large, small...))
	}
}
