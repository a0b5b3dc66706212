package test

import (
	"testing"

	"trivet/test/internal/harness"
)

// TestMailSurvivesAKilledLeader delivers before and after the leader of three nodes is killed. Once
// it is back, every node has every message exactly once.
func TestMailSurvivesAKilledLeader(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	mails := harness.MailsTo("ann", 20, 3000)
	leader := c.Leader()
	harness.SendAll(t, leader.At("smtp"), 2, mails[:10])
	leader.Kill()
	harness.SendAll(t, c.Leader().At("smtp"), 2, mails[10:])
	leader.Start()
	c.Settle()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", mails)
	}
	c.Agree()
}
