package harness

import (
	"bytes"
	"fmt"
)

// lostMailbox is created by a log entry that is never committed.
const lostMailbox = "NeverCommitted"

// DivergeLeader kills the leader with an uncommitted entry at the end of its log, and has the
// others go on without it. It returns that node and the mail that ann has received.
func (c *Cluster) DivergeLeader() (former *Node, mails []Mail) {
	c.T.Helper()
	mails = MailsTo("ann", 10, 2000)
	SendAll(c.T, c.Leader().At("smtp"), 2, mails[:5])
	for diverged := false; !diverged; {
		c.Settle()
		former = c.Leader()
		session := former.RawIMAP("ann")
		for _, n := range c.Nodes {
			if n != former {
				n.Kill()
			}
		}
		// On a stalled machine the leader may step down first; then it refuses without appending.
		fmt.Fprintf(session, "x CREATE %s\r\n", lostMailbox)
		former.Wait("deposed", func() bool { return !former.Ready() })
		former.Kill()
		session.Close()
		diverged = former.logContains(lostMailbox)
		for _, n := range c.Nodes {
			if n != former || !diverged {
				n.Launch()
			}
		}
	}
	leader := c.Leader()
	leader.Wait("ready", leader.Ready)
	SendAll(c.T, leader.At("smtp"), 2, mails[5:])
	return former, mails
}

// CheckTruncated waits until the former leader n has caught up, and restarts it with a binary,
// which then has to read the truncated segment. It expects the mail and not the lost entry.
func (c *Cluster) CheckTruncated(n *Node, mails []Mail, binary string) {
	c.T.Helper()
	c.Settle()
	n.Kill()
	n.Binary = binary
	n.Start()
	c.Settle()
	n.CheckInbox("ann", mails)
	session := n.RawIMAP("ann")
	defer session.Close()
	if list := session.Command(`LIST "" *`); bytes.Contains(list, []byte(lostMailbox)) {
		c.T.Errorf("an entry that was not committed was applied: %s", list)
	}
	n.Verify()
}
