package node

import (
	"context"
	"maps"
	"net"
	"time"

	"trivet/node/config"
	"trivet/node/handover"
)

// handoverTimeout is how long a leader that is about to end waits for its successor.
const handoverTimeout = 2 * time.Second

// AwaitRestart returns true when an fsync of the state has failed, false when ctx ends. The caller
// ends the process then, and leaves it to whoever runs the service to start it again: the log is
// replayed then from where the state was last durable. It must close nothing, because that would
// write to files that cannot be relied on.
func (n *Node) AwaitRestart(ctx context.Context) bool {
	cause := n.Store.AwaitRestart(ctx)
	if cause == nil {
		return false
	}
	n.resign(ctx)
	n.Log.Error("the process ends, to be started again: nothing acknowledged is lost",
		"error", cause)
	return true
}

// resign spares the others an election.
func (n *Node) resign(ctx context.Context) {
	if !n.Leads() {
		return
	}
	patience, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	if err := n.Raft.Transfer(patience, ""); err != nil {
		n.Log.Debug("nobody takes over before this node ends", "error", err)
	}
}

// clientPorts returns the listeners to serve, and those of them that can outlast the process. The
// cluster's does not: other nodes learn from a refused connection that this one is gone.
func (n *Node) clientPorts() (open config.Listeners, ports []*handover.Listener) {
	open = maps.Clone(n.Listeners)
	for name, l := range n.Listeners {
		if tcp, is := l.(*net.TCPListener); is && handover.Managed() &&
			name != config.ListenCluster {
			port := handover.NewListener(tcp)
			open[name], ports = port, append(ports, port)
		}
	}
	return open, ports
}

// handOver leaves new connections to the next process, and gives the others time to end.
func (n *Node) handOver(ctx context.Context, ports []*handover.Listener) {
	for _, port := range ports {
		if err := port.HandOver(); err != nil {
			n.Log.Warn("a port is closed until the next start", "port", port.Addr(), "error", err)
		}
	}
	n.web.Drain()
	ctx, cancel := context.WithTimeout(ctx, n.Settings.DrainTime())
	defer cancel()
	for _, port := range ports {
		port.Drain(ctx)
	}
}
