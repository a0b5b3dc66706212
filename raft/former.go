package raft

import (
	"slices"
	"sync"
)

// formerMembers tracks past members. A removed node still has a valid certificate and old data, so its
// requests are refused and its connections closed.
// It is safe for concurrent use. mu protects both maps.
type formerMembers struct {
	changed chan struct{} // signalled when the membership may have changed

	mu     sync.Mutex
	seen   map[string]bool // nodes that were members while this process ran
	spared map[string]int  // membership requests in progress, by caller
}

// refuses reports whether a node is barred despite its certificate, because it was removed or
// expelled by Recover.
func (ms *membership) refuses(id string) bool {
	left := slices.Contains(ms.expelled, id)
	if !ms.node.log.running.Load() {
		return left // disconnectFormer checks again once the node runs
	}
	if _, known := ms.node.member(id); known {
		return false // even if a failed Recover listed it as expelled
	}

	ms.former.mu.Lock()
	defer ms.former.mu.Unlock()
	return left || ms.former.seen[id] || ms.node.cfg.Barred != nil && ms.node.cfg.Barred(id)
}

// disconnectFormer records the current members, and closes the connections of former ones.
func (ms *membership) disconnectFormer() {
	ms.former.mu.Lock()
	for _, s := range ms.node.servers() {
		ms.former.seen[string(s.ID)] = true
	}
	ms.former.mu.Unlock()

	for id := range ms.node.port.peers() {
		if ms.refuses(id) && !ms.former.spares(id) {
			ms.node.cfg.Logger.Info("disconnecting a former member", "node", id)
			ms.node.port.drop(func(c *trackedConn) bool { return c.peer == id })
		}
	}
}

// spare keeps a node's connections open until end is called.
func (f *formerMembers) spare(id string) (end func()) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.spared[id]++
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.spared[id]--
		if f.spared[id] == 0 {
			delete(f.spared, id)
		}
	}
}

// spares reports whether a node has a membership request in progress, for which its connections must
// stay open.
func (f *formerMembers) spares(id string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.spared[id] > 0
}
