package raft

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
)

// Limits of the cluster port. They apply with or without a certificate.
const (
	// handshakeTimeout limits incoming and outgoing TLS handshakes.
	handshakeTimeout = 5 * time.Second
	// maxHandshakes limits concurrent handshakes, and maxHandshakesEach those from one address.
	// Further connections are closed.
	maxHandshakes     = 512
	maxHandshakesEach = 64
	// maxAnonymous limits the connections without a certificate.
	maxAnonymous = 64
	// raftDialTimeout limits a connection attempt for Raft's stream, so that it ends soon after a
	// period of packet loss.
	raftDialTimeout = time.Second
	acceptPause     = 50 * time.Millisecond // after a failed accept, such as too many open files
	// Other data on a connection may delay a heartbeat by the heartbeat timeout divided by
	// aheadOfHeartbeat.
	aheadOfHeartbeat = 8
)

// keepAlive detects a dead peer within about 12 s.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 4 * time.Second, Interval: 2 * time.Second, Count: 4}

// port is the node's cluster port. It accepts connections, performs the handshake, and passes each
// to the Raft library or the RPC server. It also dials other nodes. It implements the library's
// StreamLayer.
// It is safe for concurrent use. mu protects the counters, conns, and the fields of each
// trackedConn that its handshake and admission set.
type port struct {
	cfg    Config
	stop   context.Context
	cancel context.CancelFunc
	raft   chan net.Conn // for the Raft library
	rpc    chan net.Conn // for the RPC server
	refuse func(id string) bool
	lost   func(id string) // called when a Raft stream from a node has ended
	active sync.WaitGroup
	busy   atomicTime // see pacer.busy

	mu             sync.Mutex
	handshakes     map[string]int // in progress, by remote host
	pending        int            // the sum of handshakes
	anonymousConns int
	conns          map[*trackedConn]struct{}

	addressBook addressBook
	advertised  atomic.Pointer[string] // Config.Address, until Node.Advertise
}

var _ hraft.StreamLayer = (*port)(nil)

func newPort(cfg Config, refuse func(id string) bool, lost func(id string)) *port {
	p := &port{cfg: cfg, raft: make(chan net.Conn), rpc: make(chan net.Conn), refuse: refuse, lost: lost,
		handshakes: map[string]int{}, conns: map[*trackedConn]struct{}{},
		addressBook: addressBook{found: map[string]addressOverride{}, announced: map[string]string{}}}
	p.stop, p.cancel = context.WithCancel(context.Background())
	p.advertised.Store(&cfg.Address)
	p.active.Go(p.accept)
	return p
}

// close closes everything, and waits for the port's own goroutines.
func (p *port) close() error {
	p.cancel()
	err := p.cfg.Listener.Close()
	p.drop(func(*trackedConn) bool { return true })
	p.active.Wait()

	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (p *port) accept() {
	for {
		conn, err := p.cfg.Listener.Accept()
		if p.stop.Err() != nil {
			if err == nil {
				_ = conn.Close()
			}
			return
		}

		if err != nil {
			p.cfg.Logger.Warn("cluster port", "error", err)
			select {
			case <-time.After(acceptPause):
			case <-p.stop.Done():
			}
			continue
		}

		host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
		if !p.beginHandshake(host) {
			_ = conn.Close()
			continue
		}
		p.active.Go(func() { p.receive(conn, host) })
	}
}

// beginHandshake counts a handshake, or returns false if there are too many.
func (p *port) beginHandshake(host string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.pending >= maxHandshakes || p.handshakes[host] >= maxHandshakesEach {
		return false
	}

	p.pending++
	p.handshakes[host]++
	return true
}

func (p *port) endHandshake(host string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending--
	p.handshakes[host]--
	if p.handshakes[host] == 0 {
		delete(p.handshakes, host)
	}
}

// receive does the handshake of an accepted connection and passes it on.
func (p *port) receive(conn net.Conn, host string) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(keepAlive)
	}

	tracked, err := p.handshake(conn)
	p.endHandshake(host)
	if err == nil && !p.admit(tracked) {
		_ = tracked.Close()
		err = errNoCertificate
	}
	if err != nil {
		p.cfg.Logger.Debug("cluster port: connection refused", "from", conn.RemoteAddr().String(), "error", err)
		_ = conn.Close()
		return
	}

	to := p.rpc
	if tracked.protocol == protocolRaft {
		to = p.raft
	}

	select {
	case to <- tracked.secure:
	case <-p.stop.Done():
		_ = tracked.Close()
	}
}

func (p *port) handshake(conn net.Conn) (*trackedConn, error) {
	config, err := p.cfg.serverTLS()
	if err != nil {
		return nil, err
	}

	tracked := p.track(conn, laneOther)
	secure := tls.Server(tracked, config)
	ctx, cancel := context.WithTimeout(p.stop, handshakeTimeout)
	defer cancel()

	if err := secure.HandshakeContext(ctx); err != nil {
		_ = tracked.Close()
		return nil, err
	}

	state := secure.ConnectionState()
	p.mu.Lock()
	defer p.mu.Unlock()

	tracked.secure = secure
	tracked.inbound = true
	tracked.peer = peerOf(&state)
	tracked.protocol = state.NegotiatedProtocol
	return tracked, nil
}

// admit reports whether a connection may proceed after the handshake. A removed node is treated as
// anonymous, so that it can be told of its removal. An anonymous connection may carry only RPCs, and
// takes one of maxAnonymous places until it is closed.
func (p *port) admit(c *trackedConn) bool {
	if c.peer != "" && !p.refuse(c.peer) {
		return true
	}
	if c.protocol == protocolRaft {
		return false
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.anonymousConns >= maxAnonymous {
		return false
	}

	p.anonymousConns++
	c.anonymous = true
	return true
}

// dropRaft closes the Raft streams for which the function returns true.
func (p *port) dropRaft(which func(inbound bool, peer string) bool) {
	p.drop(func(c *trackedConn) bool { return c.protocol == protocolRaft && which(c.inbound, c.peer) })
}

// dial connects to the node id, whose configured address may be overridden by discovery. An empty
// id accepts any node.
func (p *port) dial(ctx context.Context, id, address, protocol string, lane lane) (*trackedConn, error) {
	at := p.addressBook.resolve(id, address)
	conn, err := p.connect(ctx, id, at, protocol, lane)
	if err != nil && at != address {
		p.addressBook.note(id, addressOverride{}) // try the configured address next time
	}
	return conn, err
}

// connect is like dial, but uses exactly the given address.
func (p *port) connect(ctx context.Context, id, address, protocol string, lane lane) (*trackedConn, error) {
	config, err := p.cfg.clientTLS(id, protocol)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()

	conn, err := p.cfg.dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}

	tracked := p.track(conn, lane)
	p.mu.Lock()
	tracked.secure = tls.Client(tracked, config)
	tracked.peer = id
	tracked.protocol = protocol
	p.mu.Unlock()

	if err := tracked.secure.HandshakeContext(ctx); err != nil {
		_ = tracked.Close()
		return nil, err
	}
	if p.stop.Err() != nil {
		_ = tracked.Close()
		return nil, ErrClosed
	}
	return tracked, nil
}

// track registers a connection so that drop can close it, and paces its writes unless it is for
// heartbeats and votes.
func (p *port) track(conn net.Conn, lane lane) *trackedConn {
	tracked := &trackedConn{Conn: conn, port: p, lane: lane}
	if lane != laneQuick {
		limitUnsent(conn)
		tracked.pace = &pacer{conn: conn, ahead: p.cfg.HeartbeatTimeout / aheadOfHeartbeat, busy: &p.busy}
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	p.conns[tracked] = struct{}{}
	return tracked
}

// peers returns the IDs of the connected nodes, without those admitted as anonymous.
func (p *port) peers() map[string]bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	ids := map[string]bool{}
	for c := range p.conns {
		if c.peer != "" && !c.anonymous {
			ids[c.peer] = true
		}
	}
	return ids
}

// drop closes the connections for which the function returns true.
func (p *port) drop(which func(*trackedConn) bool) {
	var picked []*trackedConn
	p.mu.Lock()
	for c := range p.conns {
		if which(c) {
			picked = append(picked, c)
		}
	}
	p.mu.Unlock()

	for _, c := range picked {
		_ = c.Close()
	}
}

// Accept implements raft.StreamLayer.
func (p *port) Accept() (net.Conn, error) {
	select {
	case conn := <-p.raft:
		return conn, nil
	case <-p.stop.Done():
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer. target comes from joinTarget.
func (p *port) Dial(target hraft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return p.dialRaft(target, timeout, laneOther)
}

func (p *port) dialRaft(target hraft.ServerAddress, timeout time.Duration, lane lane) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.stop, min(timeout, raftDialTimeout))
	defer cancel()

	id, address := splitTarget(string(target))
	conn, err := p.dial(ctx, id, address, protocolRaft, lane)
	if err != nil {
		return nil, err
	}
	return conn.secure, nil
}

// Close implements net.Listener for the Raft library; the node closes the port itself.
func (p *port) Close() error { return nil }

// Addr implements net.Listener. It returns the advertised address.
func (p *port) Addr() net.Addr { return advertised(p.address()) }

func (p *port) address() string { return *p.advertised.Load() }

// advertised is the address other nodes use.
type advertised string

func (a advertised) Network() string { return "tcp" }
func (a advertised) String() string  { return string(a) }

// lane is the kind of traffic on a connection.
type lane int

const (
	laneOther  lane = iota // snapshots, RPCs and all accepted connections
	laneQuick              // heartbeats and votes, which are not paced
	laneAppend             // entries, which are useless once their term has ended
)

// trackedConn is a connection that the port can close. secure is the TLS connection on top of it.
type trackedConn struct {
	net.Conn
	port      *port
	secure    *tls.Conn
	peer      string
	protocol  string
	lane      lane
	inbound   bool
	anonymous bool
	pace      *pacer // nil if writes are not paced
	once      sync.Once
}

// Read implements net.Conn.
func (c *trackedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil && c.port.lost != nil {
		c.port.mu.Lock()
		inbound := c.inbound && c.protocol == protocolRaft
		peer := c.peer
		c.port.mu.Unlock()
		if inbound {
			c.port.lost(peer)
		}
	}
	return n, err
}

// Write implements net.Conn.
func (c *trackedConn) Write(p []byte) (int, error) {
	if c.pace == nil {
		return c.Conn.Write(p)
	}
	return c.pace.write(p)
}

// SetDeadline implements net.Conn.
func (c *trackedConn) SetDeadline(t time.Time) error {
	if c.pace != nil {
		c.pace.setIdleTimeout(t)
	}
	return c.Conn.SetDeadline(t)
}

// SetWriteDeadline implements net.Conn.
func (c *trackedConn) SetWriteDeadline(t time.Time) error {
	if c.pace != nil {
		c.pace.setIdleTimeout(t)
	}
	return c.Conn.SetWriteDeadline(t)
}

// Close implements net.Conn.
func (c *trackedConn) Close() error {
	c.once.Do(func() {
		c.port.mu.Lock()
		defer c.port.mu.Unlock()
		delete(c.port.conns, c)
		if c.anonymous {
			c.port.anonymousConns--
		}
	})
	return c.Conn.Close()
}

// rpcListener hands the RPC's connections to an HTTP server.
type rpcListener struct {
	*port
	closed chan struct{}
	once   *sync.Once
}

// Accept implements net.Listener.
func (l rpcListener) Accept() (net.Conn, error) {
	select {
	case <-l.closed:
		return nil, net.ErrClosed
	default:
	}

	select {
	case conn := <-l.rpc:
		return conn, nil
	case <-l.closed:
	case <-l.stop.Done():
	}
	return nil, net.ErrClosed
}

// Close implements net.Listener; the HTTP server waits for Accept to return.
func (l rpcListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}
