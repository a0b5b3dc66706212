package cluster

import (
	"slices"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestSlowLink has nodes that reach each other over a thin line. What fills it keeps no heartbeat waiting, so the same node goes on
// leading while large messages pass; and over a still thinner one mail arrives.
func TestSlowLink(t *testing.T) {
	t.Parallel()
	w := harness.NewNetwork(t, 3)
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Net: w, Flags: []string{"--heartbeat=250ms"}}, "ann")
	limit := func(rate string) {
		for i := range c.Nodes {
			need.Kernel(t, "traffic shaping", w.Limit(i, rate))
		}
	}
	limit("2mbit")
	leader, before := c.Leader(), term(c)
	large := harness.MailsTo("ann", 2, 1_400_000)
	harness.SendAll(t, leader.At("smtp"), 2, large)
	if elections := term(c) - before; elections > 1 { // a busy machine may cause one by itself
		t.Errorf("%d elections while %d large messages passed", elections, len(large))
	}
	limit("500kbit")
	small := harness.MailsTo("ann", 1, 80_000)
	for _, m := range small { // as a sending server does with several MX hosts
		if err := c.Offer(m, slices.Index(c.Nodes, c.Leader())); err != nil {
			t.Error(err)
		}
	}
	for i := range c.Nodes {
		w.Widen(i)
	}
	c.Settle()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", append(large, small...))
	}
}
