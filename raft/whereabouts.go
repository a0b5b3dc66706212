package raft

import (
	"context"
	"net"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// seekAfter is how long nobody has led before members are looked for elsewhere, and seekEvery how often they are then.
	seekAfter = 2 * time.Second
	seekEvery = time.Second
	// seekTimeout bounds looking for a member once.
	seekTimeout = 3 * time.Second
)

// whereabouts are the addresses at which nodes were found that are not where the configuration has them: when a majority has got new
// addresses, nobody leads who could change the configuration.
type whereabouts struct {
	mu    sync.Mutex
	found map[string]finding // by node
	told  map[string]string  // what nodes say of themselves; they are looked for there, too
}

// finding is that a node answers elsewhere than where the configuration has it.
type finding struct{ instead, address string }

// of returns where to connect to a node that the configuration has at address.
func (w *whereabouts) of(id, address string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f := w.found[id]; f.instead == address && f.address != "" {
		return f.address
	}
	return address
}

func (w *whereabouts) note(id string, f finding) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.found[id] = f
}

// tell takes note of where a node says that it is.
func (w *whereabouts) tell(id, address string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.told[id] = address
}

func (w *whereabouts) toldOf(id string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.told[id]
}

// keepSeeking looks for the other members while nobody leads.
func (n *caretaker) keepSeeking() {
	ticker := time.NewTicker(seekEvery)
	defer ticker.Stop()
	led := time.Now()
	for {
		select {
		case <-n.stop.Done():
			return
		case <-ticker.C:
		}
		if leader, _ := n.leader.current(); leader != "" {
			led = time.Now()
		} else if time.Since(led) >= seekAfter {
			n.seek()
		}
	}
}

// seek looks for the members that do not answer where they should be.
func (n *caretaker) seek() {
	began := time.Now()
	n.members.poll(n.stop)
	ctx, cancel := context.WithTimeout(n.stop, seekTimeout)
	defer cancel()
	var looking sync.WaitGroup
	for _, s := range n.servers() {
		if heard, _ := n.reports.get(string(s.ID)); string(s.ID) != n.cfg.NodeID && heard.at.Before(began) {
			for _, address := range n.elsewhereOf(ctx, s) {
				looking.Go(func() { n.lookAt(ctx, s, address) })
			}
		}
	}
	looking.Wait()
}

// elsewhereOf returns where a member may be: where it says, where an operator has written, and what its host names are now.
func (n *caretaker) elsewhereOf(ctx context.Context, s hraft.Server) []string {
	addresses := append([]string{n.port.whereabouts.toldOf(string(s.ID))}, n.cfg.Peers...)
	_, port, _ := net.SplitHostPort(string(s.Address))
	if n.cfg.Hosts != nil {
		for _, host := range n.cfg.Hosts(ctx, string(s.ID)) {
			addresses = append(addresses, net.JoinHostPort(host.String(), port))
		}
	}
	return addresses
}

// lookAt takes note of an address if the member answers there: its certificate tells.
func (n *caretaker) lookAt(ctx context.Context, s hraft.Server, address string) {
	if address == "" || address == string(s.Address) {
		return
	}
	conn, err := n.port.connect(ctx, string(s.ID), address, protocolRPC, laneOther)
	if err != nil {
		return // somebody else is there, or nobody
	}
	_ = conn.Close()
	n.port.whereabouts.note(string(s.ID), finding{string(s.Address), address})
	n.cfg.Logger.Info("found a member at another address", "node", s.ID, "address", address, "before", s.Address)
}
