package mail

import (
	"testing"

	"trivet/test/internal/harness"
)

// TestCronWaitsForTheMajority sends through a node that has lost its majority, as during a reboot of the others.
func TestCronWaitsForTheMajority(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
	m := newMachine(c.Nodes[0])
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	m.Wait("the loss of the majority", func() bool {
		status, err := m.Status()
		return err == nil && status.Leader == ""
	})

	cron := m.command(`echo nightly | ./sendmail -FCronDaemon -i -B8BITMIME -oem root`)
	m.Must(cron.Start())
	m.shell(`echo lost | ./sendmail root`, 75, "not sent")

	c.Nodes[1].Start()
	m.Must(cron.Wait())
	m.Arrives("admin@"+harness.Domain, "nightly")
}
