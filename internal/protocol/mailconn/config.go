package mailconn

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"time"

	"trivet/auth"
	"trivet/internal/base/memory"
)

// Authenticator verifies a client's credentials; [auth.Authenticator] implements it.
type Authenticator interface {
	Mechanisms(ctx context.Context, c auth.Channel) []string
	Password(ctx context.Context, c auth.Channel, user, password string) (auth.Identity, error)
	Start(ctx context.Context, mechanism string, c auth.Channel) (*auth.Exchange, error)
	RefuseInsecure(ctx context.Context, c auth.Channel, user string) error
}

// Config configures a [Server]. Auth is required.
type Config struct {
	Auth   Authenticator
	TLS    *tls.Config  // for STARTTLS; nil: not offered
	Logger *slog.Logger // nil: nothing is logged
	Limits Limits
	Memory *memory.Budget // nil: no limit
	// Barrier, if set, waits until this node has applied all acknowledged writes. A [Session] calls
	// it at login.
	Barrier func(context.Context) error
}

// Protocol describes what a [Server] speaks.
type Protocol struct {
	Service auth.Service
	// Handle serves a connection, which is closed when it returns.
	Handle func(*Conn)
	// Unavailable returns the line that is sent in place of the greeting to a refused connection.
	Unavailable func(why string) string
}

// Limits holds the limits for connections. A zero field means its default, and a negative count
// means no limit.
type Limits struct {
	Connections           int
	ConnectionsPerAddress int
	AuthFailures          int           // failed logins before the connection is closed
	AuthDelay             time.Duration // delay before a failed login is answered
	Login                 time.Duration // time allowed from connecting to logging in
	Output                time.Duration // write timeout for one buffer of output
}

// Defaults of [Limits].
const (
	DefaultConnections           = 10_000
	DefaultConnectionsPerAddress = 250
	DefaultAuthFailures          = 5
	DefaultAuthDelay             = 2 * time.Second
	DefaultLogin                 = 3 * time.Minute
	DefaultOutput                = 2 * time.Minute
)

// Limits of a command loop.
const (
	MaxBadCommands = 20               // consecutive bad commands before the connection is closed
	PreAuthTimeout = time.Minute      // between commands before login
	IdleTimeout    = 35 * time.Minute // between commands after login; the RFCs want at least 30
	StallTimeout   = time.Minute      // of a read within a command
	StorageTimeout = 2 * time.Minute  // of one storage read or write
)

func (l Limits) withDefaults() Limits {
	l.Connections = cmp.Or(l.Connections, DefaultConnections)
	l.ConnectionsPerAddress = cmp.Or(l.ConnectionsPerAddress, DefaultConnectionsPerAddress)
	l.AuthFailures = cmp.Or(l.AuthFailures, DefaultAuthFailures)
	l.AuthDelay = cmp.Or(l.AuthDelay, DefaultAuthDelay)
	l.Login = cmp.Or(l.Login, DefaultLogin)
	l.Output = cmp.Or(l.Output, DefaultOutput)
	return l
}
