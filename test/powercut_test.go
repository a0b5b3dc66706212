package test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"trivet/test/powercut"
)

// filesOfNode are those whose fsyncs fail in [TestPowerCut], as [path.Match] has it.
var filesOfNode = []string{"data/raft/*-*.wal", "data/raft/wal-meta.db", "data/raft/snapshot.next", "data/state/mail.db-wal", "data/state/packs/*.db-wal"}

// TestPowerCut cuts the power of a node that is alone, at random moments under
// SMTP, IMAP and SQL. The disk forgets all that was not fsynced, or half of it.
// Before every second cut an fsync fails, and what it was for is never written.
// In the end all that was acknowledged is there. `make powercut` does it more often.
func TestPowerCut(t *testing.T) {
	t.Parallel()
	cuts := 10
	if s := os.Getenv("TRIVET_POWERCUTS"); s != "" {
		var err error
		if cuts, err = strconv.Atoi(s); err != nil {
			t.Fatal(err)
		}
	}
	disk := powercut.New(t)
	c := startCluster(t, 1, clusterOptions{
		data:  func(int) string { return filepath.Join(disk.Dir, "data") },
		users: true,
		flags: []string{"--delivery-port", port(free(t)), "--submission-messages", "0",
			"--submission-recipients", "0", "--log-keep", "128KiB",
			"--log-snapshot", "128KiB", "--pack-size", "1MiB", "--housekeeping", "1s"},
	}, accountsOfTrial...)
	n := c.nodes[0]
	tr := newTrial(c, time.Duration(cuts)*2*time.Second)
	rows := newRowBook(c)
	tr.start()
	rows.start(tr.ended)
	for cut := range cuts {
		random := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), uint64(cut)))
		work := func() { time.Sleep(time.Duration(200+random.IntN(1200)) * time.Millisecond) }
		work()
		failing := "no file"
		if cut%2 == 1 {
			failing = filesOfNode[random.IntN(len(filesOfNode))]
			disk.FailFsync(failing, 0)
			work()
			if n.gone() && random.IntN(2) == 0 {
				n.manage()
				work()
			}
		}
		seed, share := random.Uint64(), float64(random.IntN(2))/2
		ended := n.gone()
		n.kill()
		disk.Cut(seed, share)
		disk.PowerOn()
		c.lostPower(0)
		n.manage()
		t.Logf("cut %d: seed %d, %g of the rest is kept; an fsync of %s was to fail, %d have; ended by itself: %v", cut, seed, share, failing, disk.Failed(), ended)
	}
	tr.finish()
	rows.judge()
	tr.judge()
	n.verify()
	t.Logf("%s, %d rows", tr.summary(), len(rows.ids))
}

// TestJoinedNodeKeepsItsLog cuts the power of a node that has just joined: it votes by its log, so that must be there, and its name.
func TestJoinedNodeKeepsItsLog(t *testing.T) {
	t.Parallel()
	disk := powercut.New(t)
	c := startCluster(t, 3, clusterOptions{data: func(i int) string {
		if i == 2 {
			return filepath.Join(disk.Dir, "data")
		}
		return filepath.Join(t.TempDir(), "data")
	}}, "ann")
	n := c.nodes[2]
	n.kill()
	disk.Cut(1, 0)
	disk.PowerOn()
	n.start()
	c.agree()
}

// manage runs the node as a service manager does, which starts it again when it has ended, until it is ready. A disk that
// fails once is no reason for more than one more start.
func (n *node) manage() {
	n.t.Helper()
	n.launch()
	n.wait("ready", func() bool { return n.ready() || n.gone() })
	if n.gone() {
		n.t.Logf("it is started again: %s", n.tail())
		n.start()
	}
}

// rowBook has the rows that were acknowledged, of several clients.
type rowBook struct {
	c    *cluster
	wait sync.WaitGroup

	mu  sync.Mutex
	ids []int
}

func newRowBook(c *cluster) *rowBook {
	c.t.Helper()
	c.createDatabase("shop")
	c.nodes[0].mustSQL("CREATE TABLE entry (id INTEGER PRIMARY KEY, text TEXT)")
	return &rowBook{c: c}
}

// start lets two clients add rows until ended is closed.
func (l *rowBook) start(ended <-chan struct{}) {
	for client := range 2 {
		l.wait.Go(func() {
			for id := client; ; id += 2 {
				select {
				case <-ended:
					return
				case <-time.After(5 * time.Millisecond):
				}
				answer, err := l.c.nodes[0].sql(fmt.Sprintf("INSERT INTO entry VALUES (%d, hex(randomblob(%d)))", id, 10+id%7*300))
				if err == nil && answer.Error == nil {
					l.mu.Lock()
					l.ids = append(l.ids, id)
					l.mu.Unlock()
				}
			}
		})
	}
}

// judge finds every row that was acknowledged.
func (l *rowBook) judge() {
	l.c.t.Helper()
	l.wait.Wait()
	there := map[string]bool{}
	for _, row := range l.c.nodes[0].mustSQL("SELECT id FROM entry") {
		there[fmt.Sprint(row[0])] = true
	}
	for _, id := range l.ids {
		if !there[strconv.Itoa(id)] {
			l.c.t.Errorf("row %d was acknowledged and is gone", id)
		}
	}
}
