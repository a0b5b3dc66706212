package cluster

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/emersion/go-imap/v2"

	"trivet/test/internal/harness"
)

// loss is what is left when two of three nodes are lost that went on after the third had died, and what clients and others remember of them.
type loss struct {
	world    *harness.World
	last     *harness.Node
	remote   *harness.Sink
	seen     map[imap.UID]harness.Received // of ann's INBOX
	validity uint32
	modseq   string
}

// loseTwo has a cluster of three take mail and send some when one of them is down already.
func loseTwo(t *testing.T) *loss {
	l := &loss{world: harness.NewWorld(t)}
	var open atomic.Bool
	l.remote = l.world.Sink("far.example", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			if strings.HasPrefix(line, "RCPT") && !open.Load() {
				return "451 4.3.0 Later"
			}
			return ""
		}
	})
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Users: true, Flags: l.world.Flags(domain)}, "ann")
	harness.SendAll(t, c.Nodes[0].At("smtp"), 2, harness.MailsTo("ann", 10, 1000))
	if _, err := c.Nodes[0].Submit("ann@"+domain, harness.PlainMessage("ann@"+domain, "bob@far.example", "once"), [2]string{}, "bob@far.example"); err != nil {
		t.Fatal(err)
	}
	c.Nodes[0].Wait("refused by the other system", func() bool {
		list := c.Nodes[0].Queue()
		return list.Totals.Due == 1 && list.Recipients[0].Attempts > 0
	})
	c.Settle()
	l.last = c.Nodes[2]
	l.last.Kill()

	lost := c.Nodes[0]
	lost.Wait("led by one of two", lost.Ready)
	harness.SendAll(t, lost.At("smtp"), 2, harness.MailsTo("ann", 5, 1000))
	open.Store(true)
	lost.Command("", "queue", "retry", "--all")
	lost.Wait("rid of its mail", func() bool { return len(l.remote.Got()) == 1 })
	box, seen := lost.ReadInbox("ann")
	l.seen, l.validity = seen, box.UIDValidity
	r := lost.RawIMAP("ann")
	l.modseq = regexp.MustCompile(`HIGHESTMODSEQ (\d+)`).FindStringSubmatch(string(r.Command("STATUS INBOX (HIGHESTMODSEQ)")))[1]
	r.Close()
	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	return l
}

// TestRecoverAfterTheLossOfTwo: no number that a client has got from the lost nodes becomes that of another message, and what they may have
// sent is sent again only when somebody says so; also if the recovery was cut short and the node is started all the same.
func TestRecoverAfterTheLossOfTwo(t *testing.T) {
	t.Parallel()
	l := loseTwo(t)
	copied := filepath.Join(t.TempDir(), "copy")
	if err := harness.Run(t, "cp", "-a", l.last.Data, copied); err != nil {
		t.Fatal(err)
	}
	out := l.last.Command("", "cluster", "recover", "--yes-the-other-nodes-are-lost")
	var recovered struct {
		Held int `json:"held"`
	}
	if err := json.Unmarshal(out, &recovered); err != nil || recovered.Held != 1 {
		t.Errorf("it prints %s, %v", out, err)
	}
	l.goesOn(1)
	l.last.Stop()

	for i, site := range []string{"raft.apply.before", "storage.persist.after"} {
		l.last.Data = filepath.Join(t.TempDir(), "data")
		if err := harness.Run(t, "cp", "-a", copied, l.last.Data); err != nil {
			t.Fatal(err)
		}
		cut := exec.Command(harness.Binary, "cluster", "recover", "--yes-the-other-nodes-are-lost", "--data", l.last.Data)
		cut.Env = append(os.Environ(), "TRIVET_FAILPOINT="+site+"=kill")
		if out, err := cut.CombinedOutput(); err == nil {
			t.Errorf("%s: it was not killed: %s", site, out)
		}
		l.goesOn(2 + i)
		l.last.Stop()
	}
}

// goesOn starts the last node, which has sent its mail so often already.
func (l *loss) goesOn(sent int) {
	t, n := l.last.T, l.last
	t.Helper()
	n.Start()
	r := n.RawIMAP("ann")
	defer r.Close()
	r.Command("ENABLE QRESYNC")
	reply := string(r.Command("SELECT INBOX (QRESYNC (%d %s 1:%d))", l.validity, l.modseq, len(l.seen)))
	if !strings.Contains(reply, "VANISHED (EARLIER) 11:15") {
		t.Errorf("a client that knows 15 messages is told %s", reply)
	}
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 3, 1000))
	box, now := n.ReadInbox("ann")
	if box.UIDValidity != l.validity || len(now) != 13 {
		t.Errorf("%d messages, UIDVALIDITY %d, it was %d", len(now), box.UIDValidity, l.validity)
	}
	for uid, m := range l.seen {
		if got, there := now[uid]; there && got != m {
			t.Errorf("UID %d was %s for clients and is %s", uid, m.Token, got.Token)
		}
	}
	held := n.Queue("--state", "held")
	if len(held.Recipients) != 1 || !held.Recipients[0].MaybeDuplicate || held.Totals.Due+held.Totals.Leased > 0 || len(l.remote.Got()) != sent {
		t.Fatalf("the queue is %+v, the other system has got %d", held, len(l.remote.Got()))
	}
	n.Command("", "queue", "retry", "--state", "held")
	n.Wait("rid of its mail", func() bool { return len(l.remote.Got()) == sent+1 })
	n.Verify()
}
