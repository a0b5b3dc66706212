package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// load is a client of each protocol at each node.
type load struct {
	t       *testing.T
	members map[string]*member
	clients []*client
	stop    func()
}

// client writes marks, one in each session.
type client struct {
	protocol
	name string // also that of its database
	at   *member

	successes    atomic.Int64
	acknowledged []string
	longest      time.Duration
}

func startLoad(t *testing.T, members map[string]*member) *load {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	l := &load{t: t, members: members, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(l.stop)
	for _, m := range members {
		for name, p := range protocols {
			c := &client{protocol: p, name: m.name + name, at: m}
			m.run("trivet database add --dialect auto " + c.name + " --owner " + account)
			if _, err := postSQL(m.host, c.name, "CREATE TABLE t (mark TEXT)"); err != nil {
				t.Fatal(err)
			}
			l.clients = append(l.clients, c)
		}
	}
	for _, c := range l.clients {
		running.Go(func() { c.work(ctx, t) })
	}
	return l
}

func (c *client) work(ctx context.Context, t *testing.T) {
	for i := 0; ctx.Err() == nil; i++ {
		mark, began := fmt.Sprintf("mark_%s_%d", c.name, i), time.Now()
		if err := c.write(c.at.host, c.name, mark); err != nil {
			t.Errorf("%s at %s: %v", mark, time.Now().Format(time.StampMilli), err)
		} else {
			c.acknowledged = append(c.acknowledged, mark)
			c.successes.Add(1)
		}
		c.longest = max(c.longest, time.Since(began))
		time.Sleep(40 * time.Millisecond)
	}
}

// advance waits until every client has written more.
func (l *load) advance() {
	before := map[*client]int64{}
	for _, c := range l.clients {
		before[c] = c.successes.Load()
	}
	for c, count := range before {
		await(l.t, c.name, func() bool { return c.successes.Load() > count+2 })
	}
}

// finish stops the clients, and wants all that was acknowledged exactly once on every node.
func (l *load) finish() {
	l.stop()
	for _, c := range l.clients {
		l.t.Logf("%s: %d sessions of at most %v", c.name, len(c.acknowledged), c.longest.Round(time.Millisecond))
		for _, m := range l.members {
			await(l.t, "the marks of "+c.name+" on "+m.name, func() bool { return c.findsAllOn(m) })
		}
	}
}

func (c *client) findsAllOn(m *member) bool {
	text, err := c.read(m.host, c.name)
	found := map[string]int{}
	for _, mark := range regexp.MustCompile(`mark_\w+`).FindAllString(text, -1) {
		found[mark]++
	}
	return err == nil &&
		!slices.ContainsFunc(c.acknowledged, func(mark string) bool { return found[mark] != 1 })
}
