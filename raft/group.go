package raft

import (
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

// groupPatience bounds how long proposals wait for the group before theirs. Where a disk or a link
// takes longer, several groups are under way.
const groupPatience = 2 * time.Millisecond

// proposal is data on its way through the log of this node, which must lead.
type proposal struct {
	data   []byte
	answer func(Result, error)
}

// groups gathers what is proposed while a group is stored and applied. The library would gather
// only during its fsync, and a transaction of the state costs much the same whatever its size. Who
// is alone does not wait.
type groups struct {
	*Node

	mu      sync.Mutex
	waiting []proposal
	last    chan struct{} // closed when the newest group is answered
}

func newGroups(n *Node) *groups {
	g := &groups{Node: n, last: make(chan struct{})}
	close(g.last)
	return g
}

func (g *groups) add(p proposal) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waiting = append(g.waiting, p); len(g.waiting) == 1 {
		before := g.last
		g.last = make(chan struct{})
		go g.commit(before, g.last)
	}
}

// gather returns the next group when its turn has come.
func (g *groups) gather(before <-chan struct{}) (group []proposal) {
	select {
	case <-before:
	default:
		select {
		case <-before:
		case <-time.After(groupPatience):
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	group, g.waiting = g.waiting, nil
	return group
}

func (g *groups) commit(before <-chan struct{}, answered chan<- struct{}) {
	defer close(answered)
	group := g.gather(before)
	futures := make([]hraft.ApplyFuture, len(group))
	deadline := time.Now().Add(enqueueTimeout)
	for i, p := range group {
		futures[i] = g.raft.Apply(p.data, max(time.Until(deadline), 1))
	}
	for i, p := range group {
		p.answer(g.outcome(futures[i]))
	}
}

func (g *groups) outcome(future hraft.ApplyFuture) (Result, error) {
	if err := future.Error(); err != nil {
		return Result{}, g.proposalError(opPropose, err)
	}
	if err, ok := future.Response().(error); ok {
		return Result{}, &Error{Op: opPropose, Kind: ErrUnknown, Cause: err}
	}
	value, _ := future.Response().([]byte)
	return Result{Index: future.Index(), Value: value}, nil
}
