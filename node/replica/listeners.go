package replica

import (
	"fmt"
	"maps"
	"net"
	"sync"

	"trivet/node/config"
	"trivet/node/handover"
)

// pendingListener stands in for a listener that may be opened while the node runs. Its server
// starts with the node, and waits in Accept.
type pendingListener struct {
	settled chan struct{} // closed once the listener is opened or closed

	mu     sync.Mutex
	socket net.Listener // nil until it is opened
	closed bool
}

// pendingListeners returns stand-ins for the cluster and SQL listeners, unless they are open. A
// node that is opened offline gets none.
func pendingListeners(open config.Listeners) map[string]*pendingListener {
	pending := map[string]*pendingListener{}
	for _, name := range []string{config.ListenCluster, config.ListenSQL} {
		if open != nil && open[name] == nil {
			pending[name] = &pendingListener{settled: make(chan struct{})}
		}
	}
	return pending
}

// open takes the socket from listen, unless it has one.
func (p *pendingListener) open(listen func() (net.Listener, error)) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closed:
		return net.ErrClosed
	case p.socket != nil:
		return nil
	}
	if p.socket, err = listen(); err == nil {
		close(p.settled)
	}
	return err
}

func (p *pendingListener) current() net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.socket
}

// Accept implements [net.Listener].
func (p *pendingListener) Accept() (net.Conn, error) {
	<-p.settled
	if socket := p.current(); socket != nil {
		return socket.Accept()
	}
	return nil, net.ErrClosed
}

// Addr implements [net.Listener].
func (p *pendingListener) Addr() net.Addr {
	if socket := p.current(); socket != nil {
		return socket.Addr()
	}
	return &net.TCPAddr{}
}

// Close implements [net.Listener].
func (p *pendingListener) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.socket != nil {
		return p.socket.Close()
	}
	if !p.closed {
		p.closed = true
		close(p.settled)
	}
	return nil
}

// ToServe returns the listeners that need a server: those that were opened at the start, and
// stand-ins for those that [Replica.OpenListener] can open.
func (r *Replica) ToServe() config.Listeners {
	all := maps.Clone(r.Listeners)
	for name, p := range r.pending {
		all[name] = p
	}
	return all
}

// Listening returns the listeners that are open now.
func (r *Replica) Listening() config.Listeners {
	open := maps.Clone(r.Listeners)
	for name, p := range r.pending {
		if socket := p.current(); socket != nil {
			open[name] = socket
		}
	}
	return open
}

// OpenListener opens the cluster or SQL listener of a running node that started without it, and
// saves it in node.toml. It returns the listeners of that file, or nil if the listener is open
// already.
func (r *Replica) OpenListener(name, address string) (saved config.ListenMap, err error) {
	pending := r.pending[name]
	if pending == nil {
		return nil, fmt.Errorf("the listener %s cannot be opened while the node runs", name)
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	err = pending.open(func() (net.Listener, error) {
		socket, err := net.Listen("tcp", address)
		if err != nil {
			return nil, err
		}
		_, port, _ := net.SplitHostPort(socket.Addr().String()) // address may have port 0
		if saved, err = r.Dir.SaveListener(name, net.JoinHostPort(host, port)); err != nil {
			socket.Close()
			return nil, err
		}
		r.Log.Info("opened a listener", "listener", name, "address", socket.Addr().String())
		if name != config.ListenCluster && handover.Managed() {
			return handover.NewListener(socket.(*net.TCPListener)), nil
		}
		return socket, nil
	})
	return saved, err
}
