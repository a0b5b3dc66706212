package compat

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emersion/go-imap/v2/imapclient"

	"trivet/test/internal/harness"
)

// writer is a way to write.
type writer struct {
	name   string
	write  func(at *harness.Node) error
	stored func(n *harness.Node) int // counts the writes that a node has
}

var (
	delivering = writer{"SMTP", deliver, func(n *harness.Node) int { return int(n.MailboxSize("ann", "INBOX")) }}
	appending  = writer{"IMAP", appendDraft, func(n *harness.Node) int { return int(n.MailboxSize("ann", "Drafts")) }}
	inserting  = writer{"SQL", insertSale, func(n *harness.Node) int { return len(n.MustSQL("SELECT * FROM sale")) }}

	allWriters = []writer{delivering, appending, inserting}
)

func deliver(at *harness.Node) error {
	c, err := harness.DialSMTP(at.At("smtp"))
	if err != nil {
		return err
	}
	defer c.Close()

	return c.Send(harness.MailsTo("ann", 1, 5000)[0])
}

func appendDraft(at *harness.Node) error {
	conn, err := harness.Dial(at.At("imap"), patience)
	if err != nil {
		return err
	}
	c := imapclient.New(conn, nil)
	defer c.Close()

	if err := c.Login("ann@"+domain, password).Wait(); err != nil {
		return err
	}

	draft := harness.MailsTo("ann", 1, 1000)[0].Raw
	command := c.Append("Drafts", int64(len(draft)), nil)
	_, err = command.Write(draft)
	if err := errors.Join(err, command.Close()); err != nil {
		return err
	}
	_, err = command.Wait()
	return err
}

func insertSale(at *harness.Node) error {
	answer, err := at.SQL("INSERT INTO sale VALUES (1)")
	if err == nil && answer.Error != nil {
		err = fmt.Errorf("%+v", *answer.Error)
	}
	return err
}

// loadClient repeats one kind of write at one address.
type loadClient struct {
	writer
	at        *harness.Node
	busy      sync.Mutex // held during a write, and while the client has to avoid its address
	attempts  atomic.Int64
	successes int
}

// load is clients that never try again: each write that fails also fails the test.
type load struct {
	cluster *harness.Cluster
	clients []*loadClient
	stop    func()
}

func prepareForLoad(c *harness.Cluster) {
	c.Nodes[0].Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	c.CreateDatabase("shop")
	c.Nodes[0].MustSQL("CREATE TABLE sale (n)")
	c.Settle()
}

// startLoad starts a client for each writer at the listeners of each node in at. [prepareForLoad] comes first.
func startLoad(c *harness.Cluster, at []*harness.Node, writers ...writer) *load {
	ctx, cancel := context.WithCancel(c.T.Context())
	var running sync.WaitGroup
	l := &load{cluster: c, stop: func() {
		cancel()
		running.Wait()
	}}
	c.T.Cleanup(l.stop)

	for _, n := range at {
		for _, w := range writers {
			client := &loadClient{writer: w, at: n}
			l.clients = append(l.clients, client)
			running.Go(func() { l.run(ctx, client) })
		}
	}

	l.advance(3)
	return l
}

func (l *load) run(ctx context.Context, c *loadClient) {
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		c.busy.Lock()
		if err := c.write(c.at); err != nil {
			l.cluster.T.Errorf("%s at %s, %s: %v", c.name, c.at.At("smtp"), time.Now().Format(time.StampMilli), err)
		} else {
			c.successes++
		}
		c.attempts.Add(1)
		c.busy.Unlock()
	}
}

// avoiding calls do while the clients of n pause, as a balancer would keep them from it. The others go on.
func (l *load) avoiding(n *harness.Node, do func()) {
	for _, c := range l.clients {
		if c.at == n {
			c.busy.Lock()
			defer c.busy.Unlock()
		}
	}
	do()
}

// advance waits until each client has made so many further writes.
func (l *load) advance(writes int64) {
	l.cluster.T.Helper()
	goals := map[*loadClient]int64{}
	for _, c := range l.clients {
		goals[c] = c.attempts.Load() + writes
	}

	for c, goal := range goals {
		l.cluster.Nodes[0].Wait("taking writes by "+c.name, func() bool { return c.attempts.Load() >= goal })
	}
}

// finish stops the clients, and wants each acknowledged write once on every node.
func (l *load) finish() {
	t := l.cluster.T
	t.Helper()
	l.stop()
	l.cluster.Agree()

	acknowledged := map[string]int{}
	for _, c := range l.clients {
		acknowledged[c.name] += c.successes
	}
	t.Logf("acknowledged: %v", acknowledged)

	for _, w := range allWriters {
		for i, n := range l.cluster.Nodes {
			if got := w.stored(n); got != acknowledged[w.name] {
				t.Errorf("node %d has %d writes by %s, want %d", i, got, w.name, acknowledged[w.name])
			}
		}
	}
}
