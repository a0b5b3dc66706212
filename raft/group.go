package raft

import (
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

// maxGroupDelay limits how long proposals wait for the previous group. With a slower disk or
// network, several groups are in flight.
const maxGroupDelay = 2 * time.Millisecond

// proposal is data to be appended by this node as leader, with a callback for the result.
type proposal struct {
	data   []byte
	term   uint64 // the only one in which it may be appended; 0 for any
	answer func(Result, error)

	afterLoss bool // it comes from Config.AfterLoss
}

// groups implements group commit: it collects proposals while the previous group is stored and
// applied. The library collects only during its fsync, but a transaction of the state costs about
// the same whatever its size. A lone proposal does not wait.
// It is safe for concurrent use. mu protects waiting and last.
type groups struct {
	node    *Node
	opening opening

	mu      sync.Mutex
	waiting []proposal
	last    chan struct{} // closed when the newest group has its results
}

func newGroups(n *Node) *groups {
	g := &groups{node: n, last: make(chan struct{})}
	close(g.last)
	return g
}

// add queues a proposal. The first of a group starts the goroutine that commits the group.
func (g *groups) add(p proposal) {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.waiting = append(g.waiting, p)
	if len(g.waiting) == 1 {
		before := g.last
		g.last = make(chan struct{})
		go g.commit(before, g.last)
	}
}

// gather waits for the previous group, at most maxGroupDelay, and returns the next.
func (g *groups) gather(before <-chan struct{}) (group []proposal) {
	select {
	case <-before:
	default:
		select {
		case <-before:
		case <-time.After(maxGroupDelay):
		}
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	group = g.waiting
	g.waiting = nil
	return group
}

// commit gathers a group, hands its proposals to the library together, and answers each. It then
// closes answered, which lets the next group start.
func (g *groups) commit(before <-chan struct{}, answered chan<- struct{}) {
	defer close(answered)

	group := g.gather(before)
	futures := make([]hraft.ApplyFuture, len(group))
	deadline := time.Now().Add(enqueueTimeout)
	for i, p := range group {
		if g.node.mayAppend(p) {
			futures[i] = g.opening.apply(g.node, p.data, deadline)
		}
	}

	for i, p := range group {
		p.answer(g.outcome(futures[i]))
	}
}

// outcome waits for a proposal's result. future is nil if this node could not append it.
func (g *groups) outcome(future hraft.ApplyFuture) (Result, error) {
	if future == nil {
		return Result{}, g.node.proposalError(opPropose, hraft.ErrNotLeader)
	}
	if err := future.Error(); err != nil {
		return Result{}, g.node.proposalError(opPropose, err)
	}
	if err, ok := future.Response().(error); ok {
		return Result{}, &Error{Op: opPropose, Kind: ErrUnknown, Cause: err}
	}

	value, _ := future.Response().([]byte)
	return Result{Index: future.Index(), Value: value}, nil
}
