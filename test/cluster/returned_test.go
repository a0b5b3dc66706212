package cluster

import (
	"errors"
	"fmt"
	"net/textproto"
	"strings"
	"sync"

	"trivet/test/internal/harness"
)

// returnBook is mail of one user that no system will ever take: it goes to an address that is not
// public. Each recipient that was accepted ends with a report to the sender, and with one only.
type returnBook struct {
	mu    sync.Mutex
	taken []string
}

// sendingInVain submits one message after another, each to a recipient of its own.
func (tr *trial) sendingInVain(worker int) {
	random := harness.WorkerRandom(worker)
	from := harness.SendsInVain + "@" + domain
	for i := 0; !tr.over(random); i++ {
		to := fmt.Sprintf("w%d-%d@[127.0.0.1]", worker, i)
		_, err := tr.c.Nodes[random.IntN(len(tr.c.Nodes))].Submit(from, harness.PlainMessage(from, to, to), [2]string{}, to)
		var reply *textproto.Error
		switch {
		case err == nil:
			tr.returns.mu.Lock()
			tr.returns.taken = append(tr.returns.taken, to)
			tr.returns.mu.Unlock()
		case errors.As(err, &reply) && reply.Code >= 500:
			tr.c.T.Errorf("%s: %v", to, err)
			return
		}
	}
}

// judge waits for the last reports.
func (b *returnBook) judge(c *harness.Cluster) {
	c.T.Helper()
	n := c.Nodes[0]
	n.Wait("done with its queue", func() bool {
		// Deferred by a clock that was hours ahead. A retry passes over what is leased just then.
		t := n.Queue("--limit", "1").Totals
		if t.Due > 0 {
			n.Command("", "queue", "retry", "--all")
		}
		return t.Due+t.Leased+t.Reports == 0
	})
	c.Settle()
	reports := strings.Join(c.Nodes[0].InboxOf(harness.SendsInVain+"@"+domain), "")
	for _, to := range b.taken {
		if n := strings.Count(reports, "Final-Recipient: rfc822; "+to+"\r\n"); n != 1 {
			c.T.Errorf("the sender has %d reports on %s", n, to)
		}
	}
	if len(b.taken) == 0 {
		c.T.Error("nothing was submitted")
	}
}

func (b *returnBook) summary() string { return fmt.Sprintf("%d returned", len(b.taken)) }
