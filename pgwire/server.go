package pgwire

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"sync"
	"time"

	"trivet/auth"
	"trivet/internal/base/footprint"
	"trivet/internal/storage/spill"
	"trivet/storage"
)

// Limits of the server.
const (
	// MaxConnections is the default limit of concurrent connections.
	MaxConnections = 500
	// MaxPerUser is the default limit of concurrent connections per account.
	MaxPerUser = 100
	// MaxMessage limits a message from a logged-in client, in bytes.
	MaxMessage = 64 << 20
	// maxLoginMessage limits a message before login, in bytes.
	maxLoginMessage = 16 << 10
	// MaxPrepared is how many statements and portals a connection may hold.
	MaxPrepared = 1000
	// loginTime is how long a client may take to log in.
	loginTime = 30 * time.Second
	// writeTime is the timeout for writing one buffer to a client.
	writeTime = 30 * time.Second
	// finalErrorTime is how long a terminated session has to send its final error.
	finalErrorTime = time.Second
	// maxPending limits a CREATE TRIGGER that arrives in pieces, in bytes.
	maxPending = 256 << 10
	// flushAt is the number of buffered bytes that triggers a flush.
	flushAt = 32 << 10
)

// Databases is the part of storage that the server uses. [storage.Store] implements it.
type Databases interface {
	OpenSQL(ctx context.Context, user storage.SQLUser, name string, consistency storage.Consistency) (storage.SQLSession, error)
	Databases(ctx context.Context, dropped bool) ([]storage.Database, error)
	Accounts(ctx context.Context) ([]storage.Account, error)

	// The named leases, which also guard certificate orders.
	LockCertificates(ctx context.Context, name, holder string, life time.Duration) (
		storage.CertificateLock, error)
	ExtendCertificateLock(ctx context.Context, l storage.CertificateLock, life time.Duration) error
	UnlockCertificates(ctx context.Context, l storage.CertificateLock) error
}

// Config configures a [Server].
type Config struct {
	Databases Databases
	Auth      *auth.Authenticator
	TLS       *tls.Config  // nil: no TLS, so only loopback clients can log in
	Logger    *slog.Logger // nil: nothing is logged
	Version   string       // of this release
	// Trusted admits every client as the operator, without a login. Use it only for a socket that
	// no one else can open.
	Trusted        bool
	MaxConnections int    // 0: [MaxConnections]; negative: any number
	MaxPerUser     int    // 0: [MaxPerUser]; negative: any number
	SpoolDir       string // for rows that clients fetch in pieces; empty: the system's
	// Disk is the budget for those rows, and may be nil.
	Disk *spill.Disk
	// Node, if set, says whether clients should write here. While it returns an error, the server
	// describes itself as a standby. It must not block.
	Node interface{ Serving() error }
	// Follows, if set, reports whether another node is the leader. Pipelined statements then travel there
	// together. It must not block.
	Follows func() bool
}

// Server serves PostgreSQL protocol connections. It is safe for concurrent use.
type Server struct {
	cfg       Config
	started   time.Time
	ctx       context.Context
	stop      context.CancelFunc
	heldBytes sync.Map // for each account's ID, an *atomic.Int64 with the bytes of unfetched rows
	lastSweep sync.Map // when each database was last searched for abandoned temporary objects

	notifications notifications
	partsFrom     int64 // bytes from which a table may be changed in parts; only tests change it

	// mu guards sessions, users, lastPID and closing. It is taken before a session's mu.
	mu       sync.Mutex
	sessions map[uint32]*session // by process ID
	users    map[string]int      // the number of sessions, by address
	lastPID  uint32
	closing  bool
	wait     sync.WaitGroup // the sessions' goroutines
}

// New returns a server that is not yet serving.
func New(cfg Config) *Server {
	if cfg.Disk == nil {
		cfg.Disk = &spill.Disk{Dir: cfg.SpoolDir}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.MaxConnections == 0 {
		cfg.MaxConnections = MaxConnections
	}
	if cfg.MaxPerUser == 0 {
		cfg.MaxPerUser = MaxPerUser
	}

	if cfg.TLS != nil { // libpq binds SCRAM to the certificate, which a resumed TLS session does not present
		cfg.TLS = auth.RecordCertificate(cfg.TLS)
		cfg.TLS.SessionTicketsDisabled = true
	}

	srv := &Server{cfg: cfg, started: time.Now(), sessions: map[uint32]*session{},
		users: map[string]int{}, partsFrom: storage.DefaultSQLLimits().EffectBytes}
	srv.notifications.listeners = map[string]map[*session]bool{}
	srv.notifications.pruning = map[string]bool{}
	srv.lastPID = mathrand.Uint32N(1 << 30) // a listener knows its own notifications by their process ID
	srv.ctx, srv.stop = context.WithCancel(context.Background())
	return srv
}

// errClosed is returned by Serve after Shutdown.
var errClosed = errors.New("the server is shut down")

// Serve answers the connections of l until Shutdown.
func (srv *Server) Serve(l net.Listener) error {
	defer l.Close()

	stop := context.AfterFunc(srv.ctx, func() { l.Close() })
	defer stop()

	for {
		conn, err := l.Accept()
		if err != nil {
			if srv.ctx.Err() != nil {
				return errClosed
			}

			var temporary interface{ Temporary() bool }
			if errors.As(err, &temporary) && temporary.Temporary() {
				time.Sleep(10 * time.Millisecond)
				continue
			}
			return err
		}

		srv.accept(conn)
	}
}

// accept starts the session of a connection. One beyond the limit starts too, so that its client gets an
// error at login, unless the node has no memory for it.
func (srv *Server) accept(conn net.Conn) {
	srv.mu.Lock()
	defer srv.mu.Unlock()

	if srv.closing || len(srv.sessions) >= 1<<20 {
		conn.Close()
		return
	}

	srv.lastPID++
	s := &session{server: srv, conn: conn, pid: srv.lastPID, log: srv.cfg.Logger.With("remote", conn.RemoteAddr().String())}
	if !s.memory.Grow(footprint.SQL, footprint.Connection) {
		conn.Close()
		return
	}

	var secret [4]byte
	rand.Read(secret[:])
	s.secret = secret[:]
	s.overLimit = srv.cfg.MaxConnections > 0 && len(srv.sessions) >= srv.cfg.MaxConnections
	srv.sessions[s.pid] = s
	srv.wait.Go(s.serve)
}

func (srv *Server) removeSession(s *session) {
	srv.mu.Lock()
	defer srv.mu.Unlock()

	s.memory.Release()
	delete(srv.sessions, s.pid)
	if s.counted {
		if srv.users[s.identity.Address]--; srv.users[s.identity.Address] == 0 {
			delete(srv.users, s.identity.Address)
		}
	}
}

// admit counts a session against its user's limit, and reports whether it is within it.
func (srv *Server) admit(s *session) bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()

	if srv.cfg.MaxPerUser > 0 && srv.users[s.identity.Address] >= srv.cfg.MaxPerUser {
		return false
	}

	srv.users[s.identity.Address]++
	s.counted = true
	return true
}

// cancel interrupts the statement of the session with that process ID and secret (CancelRequest).
func (srv *Server) cancel(pid uint32, secret []byte) {
	srv.mu.Lock()
	s := srv.sessions[pid]
	srv.mu.Unlock()
	if s != nil && len(secret) == 4 && binary.BigEndian.Uint32(secret) == binary.BigEndian.Uint32(s.secret) {
		s.interrupt()
	}
}

// Shutdown stops accepting, and ends each session with 57P01 once it is outside a transaction.
// When ctx ends first, the transactions that are left are rolled back.
func (srv *Server) Shutdown(ctx context.Context) error {
	srv.mu.Lock()
	srv.closing = true
	srv.stop()

	for _, s := range srv.sessions {
		s.endAfterTransaction()
	}
	srv.mu.Unlock()

	done := make(chan struct{})
	go func() {
		srv.wait.Wait()
		close(done)
	}()

	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}

	srv.mu.Lock()
	for _, s := range srv.sessions {
		s.askToEnd(whyStopping)
		s.interrupt()

		s.mu.Lock()
		conn := s.conn
		s.mu.Unlock()
		defer time.AfterFunc(finalErrorTime, func() { conn.Close() }).Stop()
	}
	srv.mu.Unlock()

	<-done
	return ctx.Err()
}
