package raft

import (
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

// opening appends the entry of Config.Opening once in each term. It is safe for concurrent use.
type opening struct {
	mu   sync.Mutex
	term uint64 // the last one that was opened
}

// apply appends a proposal, after the opening if the term lacks that. If the opening fails, the proposal fails with it.
func (o *opening) apply(n *Node, data []byte, deadline time.Time) hraft.ApplyFuture {
	if failed := o.ensure(n); failed != nil {
		return failed
	}
	return n.raft.Apply(data, max(time.Until(deadline), 1))
}

func (o *opening) ensure(n *Node) (failed hraft.ApplyFuture) {
	o.mu.Lock()
	defer o.mu.Unlock()

	term := n.raft.CurrentTerm()
	if term == o.term || n.cfg.Opening == nil {
		return nil
	}

	entry := n.cfg.Opening()
	if entry == nil {
		return nil
	}
	if future := n.raft.Apply(entry, enqueueTimeout); future.Error() != nil {
		return future
	}

	o.term = term
	return nil
}
