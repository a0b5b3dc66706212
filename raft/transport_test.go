package raft

import (
	"context"
	"errors"
	"net"
	"testing"

	hraft "github.com/hashicorp/raft"

	"trivet/internal/testkit/need"
)

// blockingConn is a connection that carries a megabyte, and then says so and takes no more until it is closed.
type blockingConn struct {
	net.Conn
	written int
	full    chan<- *blockingConn
	closed  context.Context
	end     context.CancelFunc
}

func (c *blockingConn) Write(p []byte) (int, error) {
	if c.written += len(p); c.written > 1<<20 {
		select {
		case c.full <- c:
		case <-c.closed.Done():
		}
		<-c.closed.Done()
	}
	return c.Conn.Write(p)
}

func (c *blockingConn) Close() error {
	c.end()
	return c.Conn.Close()
}

// clog has a node make connections that are clogged.
func clog(cfg *Config, full chan<- *blockingConn) {
	dial := cfg.dial
	cfg.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		c := &blockingConn{Conn: conn, full: full}
		c.closed, c.end = context.WithCancel(context.Background())
		return c, nil
	}
}

// TestAppendsEndWithTheirTerm: what a deposed leader went on sending would fill a slow link beside the appends of the next term.
func TestAppendsEndWithTheirTerm(t *testing.T) {
	need.FullRun(t)
	full := make(chan *blockingConn)
	c := newThreeNodeCluster(t, func(cfg *Config) {
		clog(cfg, full)
		withLongTimeouts(cfg)
	})
	leader := c.leader()
	next := c.followers()[0].cfg
	term := leader.Status().Term
	leader.raft.Apply(make([]byte, 2<<20), 0)
	inFlight := []*blockingConn{<-full, <-full}

	leader.transport.learn(next.NodeID, next.Address, commitPosition{Leader: term + 1})
	for _, conn := range inFlight {
		select {
		case <-conn.closed.Done():
		case <-testContext(t).Done():
			t.Fatal("an append goes on")
		}
	}
	late := &hraft.AppendEntriesRequest{Term: term, PrevLogEntry: 1}
	err := leader.transport.AppendEntries(hraft.ServerID(next.NodeID), hraft.ServerAddress(next.Address), late, &hraft.AppendEntriesResponse{})
	if !errors.Is(err, errDeposed) {
		t.Errorf("another append of that term: %v, want %v", err, errDeposed)
	}
}
