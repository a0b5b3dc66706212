package cluster

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// TestCatchUpByState has a follower fall so far behind that it needs the state,
// in many sealed packs, and kills one side or the other while it gets it, with
// mail coming in. A new node gets all of it then.
func TestCatchUpByState(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	for _, n := range c.Nodes { // small pieces, so that little mail does
		n.Stop()
		n.Flags = []string{"--pack-size", "500K", "--log-keep", "200K", "--log-snapshot", "200K", "--housekeeping", "200ms"}
		n.Start()
	}
	c.Settle()
	late := c.Nodes[2]
	late.Kill()
	var mails []harness.Mail
	c.Nodes[0].Wait("sealing packs", func() bool {
		var some []harness.Mail
		for i := range 8 {
			some = append(some, harness.NewMail(harness.NextSeed.Add(1), 100_000+i, "ann@"+domain))
		}
		harness.SendAll(t, c.Nodes[0].At("smtp"), 4, some)
		mails = append(mails, some...)
		return len(packs(c.Nodes[0])) >= 5
	})

	stop := make(chan struct{})
	var wg sync.WaitGroup
	sent := &harness.SentMails{}
	wg.Go(func() {
		part := &harness.Cluster{T: t, Nodes: c.Nodes[:2]}
		part.KeepSending(1, []string{"ann"}, sent, 0, stop)
	})
	random := rand.New(rand.NewPCG(9, 9))
	for range 4 {
		late.Launch()
		time.Sleep(time.Duration(100+random.IntN(600)) * time.Millisecond)
		late.Kill()
	}
	late.Launch()
	late.Wait("listening", func() bool { return harness.Answers(late.At("cluster")) })
	leader := c.Leader()
	leader.Kill()
	leader.Start()
	late.Wait("ready", late.Ready)
	close(stop)
	wg.Wait()
	c.Settle()
	mails = append(mails, sent.All()...)
	late.CheckInbox("ann", mails)

	fresh := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Flags: late.Flags,
		Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t), "cluster": freeport.Addr(t)}}
	c.Join(fresh)
	c.Nodes = append(c.Nodes, fresh)
	fresh.Start()
	t.Cleanup(fresh.Stop)
	c.Settle()
	fresh.CheckInbox("ann", mails)
	c.Agree()
	for i, n := range c.Nodes {
		if _, err := os.Stat(filepath.Join(n.Data, "state.packs")); err == nil {
			t.Errorf("node %d keeps packs that it does not need", i)
		}
	}
}

// packs are the files of bodies.
func packs(n *harness.Node) []string {
	found, _ := filepath.Glob(filepath.Join(n.Data, "state", "packs", "*.db"))
	return found
}
