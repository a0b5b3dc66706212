package cluster

import (
	"fmt"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

func TestThreeNodes(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann", "bob")
	var mails []harness.Mail
	for i := range 90 {
		mails = append(mails, harness.NewMail(uint64(i), 1000+i*i*30, []string{"ann", "bob"}[i%2]+"@"+domain))
	}
	for i, n := range c.Nodes { // every node takes mail
		harness.SendAll(t, n.At("smtp"), 4, mails[i*30:(i+1)*30])
	}
	for _, n := range c.Nodes { // and shows it, each what it was told of by itself
		c.Settle()
		n.CheckInbox("ann", mails)
		n.CheckInbox("bob", mails)
	}
	changeMailboxes(c.Nodes[1], "ann")
	c.Nodes[2].Command("", "alias", "add", "all@"+domain, "ann@"+domain, "bob@"+domain)
	c.Agree()
}

// TestUIDsOnEveryNode compares what a client remembers of a mailbox between nodes.
func TestUIDsOnEveryNode(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	var mails []harness.Mail
	for i := range 12 {
		mails = append(mails, harness.NewMail(uint64(i), 1000, "ann@"+domain))
	}
	harness.SendAll(t, c.Nodes[2].At("smtp"), 2, mails)
	c.Settle()
	want := ""
	for i, n := range c.Nodes {
		r := n.RawIMAP("ann")
		got := string(r.Command("STATUS INBOX (UIDVALIDITY UIDNEXT MESSAGES UNSEEN HIGHESTMODSEQ)"))
		r.Close()
		if i > 0 && got != want {
			t.Errorf("node %d says %q, node 0 %q", i, got, want)
		}
		want = got
	}
}

// TestIdleHearsOfOtherNodes delivers on one node and listens on another.
func TestIdleHearsOfOtherNodes(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	r := c.Nodes[2].RawIMAP("ann")
	defer r.Close()
	fmt.Fprintf(r, "i IDLE\r\n")
	if line, err := r.In.ReadString('\n'); err != nil || line[0] != '+' {
		t.Fatalf("IDLE: %q %v", line, err)
	}
	harness.SendAll(t, c.Nodes[1].At("smtp"), 1, []harness.Mail{harness.NewMail(1, 500, "ann@"+domain)})
	r.SetDeadline(time.Now().Add(patience))
	if line, err := r.In.ReadString('\n'); err != nil || line != "* 1 EXISTS\r\n" {
		t.Fatalf("the idling session hears %q %v", line, err)
	}
}

// TestDamagedBodyComesFromAnotherNode damages the bodies of one node; readers
// see nothing of it, and what was read is whole again.
func TestDamagedBodyComesFromAnotherNode(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	mails := []harness.Mail{harness.NewMail(1, 3000, "ann@"+domain), harness.NewMail(2, 600_000, "ann@"+domain)}
	harness.SendAll(t, c.Nodes[0].Listen["smtp"], 1, mails)
	c.Settle()
	n := c.Nodes[2]
	n.Stop()
	damage(n)
	n.Start()
	n.CheckInbox("ann", mails)
	n.Stop()
	n.Verify() // alone: there is nobody to fetch from
	n.Start()
	c.Agree()
}
