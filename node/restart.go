package node

import (
	"context"
	"net"
	"time"

	"trivet/node/config"
	"trivet/node/handover"
)

// handoverTimeout is how long a stopping leader waits for the leadership transfer.
const handoverTimeout = 2 * time.Second

// AwaitRestart blocks until an fsync of the state fails, and returns true, or until ctx ends, and
// returns false. On true the caller must exit the process, so that the service manager restarts it
// and the log is replayed from the last durable state. The caller must close nothing, because
// closing would write to files that can no longer be trusted.
func (n *Node) AwaitRestart(ctx context.Context) bool {
	cause := n.Store.AwaitRestart(ctx)
	if cause == nil {
		return false
	}

	n.transferLeadership(ctx)
	n.Log.Error("exiting so that the process is restarted: nothing acknowledged is lost",
		"error", cause)
	return true
}

// transferLeadership transfers leadership, if this node leads, so that the other nodes need not wait for an
// election timeout.
func (n *Node) transferLeadership(ctx context.Context) {
	if !n.Leads() {
		return
	}

	limited, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()

	if err := n.Raft.Transfer(limited, ""); err != nil {
		n.Log.Debug("cannot transfer leadership before stopping", "error", err)
	}
}

// commitsTimeout is how long a stopping leader waits for its SQL commits before it resigns.
const commitsTimeout = 20 * time.Second

// finishOwnCommits lets a leader with peers wait, up to commitsTimeout, for the SQL commits under way.
// A transfer of leadership would roll them back.
func (n *Node) finishOwnCommits(ctx context.Context) {
	if !n.Leads() || n.Raft.Single() {
		return
	}

	limited, cancel := context.WithTimeout(ctx, commitsTimeout)
	defer cancel()
	n.FinishCommits(limited)
}

// divertClients turns readiness off and gives up leadership. If a balancer follows readiness and has
// another node to choose, this one serves as usual until the balancer has had time to notice.
func (n *Node) divertClients(ctx context.Context) {
	wait := n.balancer.Watched() && !n.Raft.Single() && n.Raft.Ready() == nil
	noticed := time.After(n.Settings.DrainTime())
	n.web.Drain()
	n.Raft.Drain()
	n.finishOwnCommits(ctx)
	n.transferLeadership(ctx)

	if wait {
		<-noticed
	}
}

// clientPorts returns the listeners to serve, and those that can be handed over to the next
// process. The cluster listener is never handed over: other nodes learn from a refused connection
// that this node is down.
func (n *Node) clientPorts() (open config.Listeners, ports []*handover.Listener) {
	open = n.ToServe()
	for name, l := range n.Listeners {
		if tcp, is := l.(*net.TCPListener); is && handover.Managed() &&
			name != config.ListenCluster {
			port := handover.NewListener(tcp)
			open[name] = port
			ports = append(ports, port)
		}
	}

	for name, l := range open {
		open[name] = n.balancer.Listen(name, l)
	}
	return open, ports
}

// handOver leaves new connections to the next process and waits for the existing ones to drain.
func (n *Node) handOver(ctx context.Context, ports []*handover.Listener) {
	if opened, is := n.Listening()[config.ListenSQL].(*handover.Listener); is { // since the start
		ports = append(ports, opened)
	}

	for _, port := range ports {
		if err := port.HandOver(); err != nil {
			n.Log.Warn("cannot hand over a port; it is closed until the next start", "port", port.Addr(), "error", err)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, n.Settings.DrainTime())
	defer cancel()

	for _, port := range ports {
		port.Drain(ctx)
	}
}
