package mail

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

// assassin kills, at the moment it is armed for, the node of a cluster that holds the lease of what a sink is
// just getting.
type assassin struct {
	c     *harness.Cluster
	armed atomic.Int32

	mu     sync.Mutex
	victim *harness.Node
}

// The moments: when the message begins, when it has come whole and is not answered, and when the answer is on
// its way.
const (
	whenItBegins = iota + 1
	whenItIsWhole
	whenItIsAnswered
)

// strike kills the node that holds the lease of a recipient, if it is armed for this moment: at once, or, when
// the answer is to be on its way meanwhile, beside it.
func (a *assassin) strike(moment int32, recipient string) {
	if !a.armed.CompareAndSwap(moment, 0) {
		return
	}
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		n := a.holder(recipient)
		if n == nil {
			continue
		}
		a.mu.Lock()
		a.victim = n // before it is dead: who talks to it is to know why it is
		a.mu.Unlock()
		if moment == whenItIsAnswered {
			go n.Kill()
			return
		}
		n.Kill()
		return
	}
}

// holder is the node that has the lease of a recipient, by what the nodes say.
func (a *assassin) holder(recipient string) *harness.Node {
	for _, n := range a.c.Nodes {
		out, err := n.Try("", "queue", "list", "--to", recipient)
		var l harness.QueueList
		if err != nil || json.Unmarshal(out, &l) != nil {
			continue
		}
		for _, r := range l.Recipients {
			if r.State != "leased" {
				continue
			}
			for _, other := range a.c.Nodes {
				if s, err := other.Status(); err == nil && s.Node == r.Node {
					return other
				}
			}
		}
	}
	return nil
}

// dead is the node that was killed; nil: none yet.
func (a *assassin) dead() *harness.Node {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.victim
}

// TestLeaseHolderKilledOfThree kills, of three nodes, the one that holds the lease while it sends a message,
// again and again; sometimes it is back at once, sometimes the others have to do its work. Each recipient has the message or is
// reported to its sender; what came twice had been accepted before, and is listed, on all nodes.
func TestLeaseHolderKilledOfThree(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	a := &assassin{}
	s := w.Sink("sink.example", func(s *harness.Sink) {
		s.Took = func(m harness.SinkMessage) {
			a.strike(whenItIsWhole, m.To[0])
			a.strike(whenItIsAnswered, m.To[0])
		}
		s.Began = func(m harness.SinkMessage) { a.strike(whenItBegins, m.To[0]) }
		s.Behave = func(line string) string {
			if strings.HasPrefix(line, "RCPT TO:<no") {
				return "550 5.1.1 nobody"
			}
			return ""
		}
	})
	a.c = harness.StartCluster(t, 3, harness.ClusterOptions{Users: true, Flags: append(w.Flags("one.example"), "--queue-lease", "10s", "--submission-messages", "0", "--submission-recipients", "0")}, "ann")
	c := a.c
	taken := map[string]bool{}
	for round := range queueRounds() {
		a.mu.Lock()
		a.victim = nil
		a.mu.Unlock()
		a.armed.Store(int32(round%3) + whenItBegins)
		entry := c.Nodes[round%3]
		for i := range 6 {
			to := fmt.Sprintf("%s%d-%d@sink.example", []string{"u", "no"}[i/5], round, i)
			if _, err := entry.Submit("ann@"+domain, harness.PlainMessage("ann@"+domain, to, to), [2]string{}, to); err == nil {
				taken[to] = true
			} else if a.dead() == nil { // whether that one was taken is not known; the next goes elsewhere
				t.Fatal(err)
			} else {
				entry = c.Nodes[(round+1+i)%3]
			}
		}
		await.True(t, fmt.Sprint("a kill in round ", round), func() bool { return a.dead() != nil })
		victim := a.dead()
		victim.Kill()     // waits for its end
		if round%5 == 4 { // the others take over
			survivor := c.Nodes[0]
			if survivor == victim {
				survivor = c.Nodes[1]
			}
			survivor.Drained()
		}
		victim.Start()
		c.Settle()
		c.Nodes[round%3].Drained()
	}
	times := map[string]int{}
	for _, m := range s.Got() {
		for _, to := range m.To {
			times[to]++
		}
	}
	reports := strings.Join(c.Nodes[0].InboxOf("ann@"+domain), "")
	for to := range taken {
		if strings.HasPrefix(to, "no") {
			if !strings.Contains(reports, "Final-Recipient: rfc822; "+to) {
				t.Errorf("%s was refused, and nobody heard of it", to)
			}
			continue
		}
		if times[to] == 0 {
			t.Errorf("%s was lost", to)
		}
	}
	duplicates, doubtful := 0, 0
	for i, n := range c.Nodes {
		listed := map[string]bool{}
		for _, r := range n.Queue("--maybe-duplicate", "--limit", "1000").Recipients {
			listed[r.Address] = true
		}
		duplicates, doubtful = 0, len(listed)
		for to, count := range times {
			if count < 2 {
				continue
			}
			duplicates++
			if !listed[to] {
				t.Errorf("%s came %d times and is not listed by node %d", to, count, i)
			}
		}
	}
	t.Logf("%d kills: %d recipients taken, %d arrived, %d came twice, %d are listed as perhaps duplicates", queueRounds(), len(taken), len(times), duplicates, doubtful)
	c.Agree()
}
