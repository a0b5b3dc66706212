package imap

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"time"

	"trivet/auth"
	"trivet/imap/internal/edit"
	"trivet/imap/wire"
	"trivet/internal/feature/imported"
	"trivet/internal/protocol/mailconn"
	"trivet/storage"
)

// Store is the part of [storage.Store] that this package uses. Sessions call its methods
// concurrently, and they may block until ctx ends.
type Store interface {
	Account(ctx context.Context, id int64) (storage.Account, error)

	Mailboxes(ctx context.Context, account int64) ([]storage.Mailbox, error)
	Mailbox(ctx context.Context, account int64, name string) (storage.Mailbox, error)
	Subscriptions(ctx context.Context, account int64) ([]string, error)
	Subscribe(ctx context.Context, account int64, name string, on bool) error
	CreateMailbox(ctx context.Context, account int64, name string, use storage.SpecialUse) (storage.Mailbox, error)
	DeleteMailbox(ctx context.Context, account int64, name string) error
	RenameMailbox(ctx context.Context, account int64, from, to string) error

	SharedMailboxes(ctx context.Context, account int64, address string) ([]storage.Shared, error)
	Grants(ctx context.Context, mailbox int64) ([]storage.Grant, error)
	SetRights(ctx context.Context, mailbox int64, identifier string, change byte, rights storage.Rights) error
	Annotations(ctx context.Context, account, mailbox, reader int64) ([]storage.Annotation, error)
	Annotate(ctx context.Context, account, reader int64, entries []storage.Annotation) error
	Setting(ctx context.Context, name string) ([]byte, error)

	Select(ctx context.Context, mailbox int64) (storage.View, error)
	Items(ctx context.Context, mailbox int64, uids []storage.Range, fields storage.Fields, limit int) ([]storage.Item, error)
	AppendItems(ctx context.Context, out []storage.Item, mailbox int64, uids []storage.Range, fields storage.Fields, limit int) ([]storage.Item, error)
	Narrow(ctx context.Context, mailbox int64, q storage.SearchQuery) (uids []uint32, ok bool, err error)
	Changes(ctx context.Context, mailbox int64, since uint64) (storage.Changes, error)
	ClientChanges(ctx context.Context, mailbox int64, since uint64) (storage.Changes, error)
	AllChanges(ctx context.Context, mailbox int64) (storage.Changes, error)
	OpenItem(ctx context.Context, it *storage.Item) (*storage.Body, error)
	OpenItems(ctx context.Context, items []storage.Item) ([]*storage.Body, error)
	OpenBody(ctx context.Context, messageID int64) (*storage.Body, error)
	Watch(account, mailbox int64) *storage.Watch
	ClaimRecent(ctx context.Context, mailbox int64, next uint32) (first uint32, err error)
	CountFrom(ctx context.Context, mailbox int64, uid uint32) (int64, error)
	DeletedSize(ctx context.Context, mailbox int64) (int64, error)

	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	Append(ctx context.Context, mailbox int64, c *storage.Content, flags storage.Flags, keywords []string, date time.Time) (storage.Appended, error)
	AppendAll(ctx context.Context, mailbox int64, messages []storage.NewMessage, replace int64, replaceUID uint32) ([]storage.Appended, error)
	StoreFlags(ctx context.Context, mailbox int64, change storage.FlagChange) (storage.Stored, error)
	Copy(ctx context.Context, src int64, uids []storage.Range, dst int64) (storage.Copied, error)
	Move(ctx context.Context, src int64, uids []storage.Range, dst int64) (storage.Copied, error)
	Expunge(ctx context.Context, mailbox int64, uids []storage.Range) ([]uint32, error)
	Excerpts(kind string) *storage.Excerpts
	AccountByAddress(ctx context.Context, address string) (storage.Account, error)
	URLKey(ctx context.Context, account, mailbox int64) ([]byte, error)
	MakeURLKey(ctx context.Context, account, mailbox int64, replace bool) ([]byte, error)
	RemoveURLKeys(ctx context.Context, account int64) error
	URLSubmitters(ctx context.Context) ([]string, error)
}

// Authenticator verifies a client's credentials. [auth.Authenticator] implements it and throttles
// guessing across connections. Each session also applies Limits.AuthFailures and Limits.AuthDelay.
type Authenticator interface {
	Mechanisms(ctx context.Context, c auth.Channel) []string
	Password(ctx context.Context, c auth.Channel, user, password string) (auth.Identity, error)
	Start(ctx context.Context, mechanism string, c auth.Channel) (*auth.Exchange, error)
	RefuseInsecure(ctx context.Context, c auth.Channel, user string) error
}

// Config configures a Server. Store and Auth are required.
type Config struct {
	Store   Store
	Auth    Authenticator
	TLS     *tls.Config  // for STARTTLS; nil: not offered
	Logger  *slog.Logger // nil: nothing is logged
	Version string       // product version for the ID response; may be empty
	Limits  Limits
	// AppendSize, if set, replaces Limits.AppendSize. It is called for each new connection.
	AppendSize func() int64
	Current    func() error     // returns an error while reads may be stale; nil: they never are
	Clock      func() time.Time // for default internal dates and URL expiry; nil: time.Now
	// JMAP returns the URL of a JMAP session that has the same ids and accepts a login's credential,
	// or "". It may be nil.
	JMAP func(context.Context, auth.Identity) string
	// Imported is the record of imports; nil: its commands are unknown.
	Imported *imported.Store
}

// Limits holds the resource limits for clients. A zero field means its default. A negative value
// disables Connections, ConnectionsPerAddress or AuthFailures.
type Limits struct {
	Connections           int // maximum open connections; default 10,000
	ConnectionsPerAddress int // maximum open connections from one IP address; default 250

	AuthFailures int           // failed logins before the connection is closed; default 5
	AuthDelay    time.Duration // delay before a failed login is answered; default 2 s
	BadCommands  int           // consecutive BAD responses before the connection is closed; default 20

	AppendSize int64 // bytes of an appended message, announced as APPENDLIMIT; default 64 MiB
	Messages   int   // most messages per command, announced as MESSAGELIMIT (RFC 9738); default 0: no limit
	Line       int   // bytes of a command without its literals; default 64 KiB
	Literal    int64 // bytes of any other literal; default 64 KiB, 4 KiB before login

	Login       time.Duration // time allowed from connecting to logging in; default 3 min
	PreAuthIdle time.Duration // idle timeout before login; default 60 s
	Idle        time.Duration // idle timeout after login, also in IDLE; default 35 min (RFC 9051 section 5.4: at least 30)
	Stall       time.Duration // read timeout within a command or literal; default 60 s
	Output      time.Duration // write timeout for one buffer of output; default 2 min
	IdlePause   time.Duration // delay between IDLE's continuation and its first update; default 100 ms
	KeepAlive   time.Duration // interval between keep-alive responses in IDLE; default 2 min
	Storage     time.Duration // timeout of one storage read or write; default 2 min
}

// Defaults of Limits.
const (
	DefaultConnections           = mailconn.DefaultConnections
	DefaultConnectionsPerAddress = mailconn.DefaultConnectionsPerAddress
	DefaultAuthFailures          = mailconn.DefaultAuthFailures
	DefaultBadCommands           = mailconn.MaxBadCommands
	DefaultAppendSize            = 64 << 20
	DefaultPreAuthIdle           = mailconn.PreAuthTimeout
	DefaultIdle                  = mailconn.IdleTimeout
	DefaultStall                 = mailconn.StallTimeout
	DefaultIdlePause             = 100 * time.Millisecond
	DefaultKeepAlive             = 2 * time.Minute
	DefaultStorage               = mailconn.StorageTimeout

	preAuthLiteral = 4 << 10  // bytes of a literal before login: a user name, a password
	preAuthDiscard = 64 << 10 // bytes of refused input skipped before login
)

func (l Limits) withDefaults() Limits {
	l.BadCommands = cmp.Or(l.BadCommands, DefaultBadCommands)
	l.AppendSize = cmp.Or(l.AppendSize, DefaultAppendSize)
	l.Line = cmp.Or(l.Line, wire.DefaultLine)
	l.Literal = cmp.Or(l.Literal, wire.DefaultLiteral)
	l.PreAuthIdle = cmp.Or(l.PreAuthIdle, DefaultPreAuthIdle)
	l.Idle = cmp.Or(l.Idle, DefaultIdle)
	l.Stall = cmp.Or(l.Stall, DefaultStall)
	l.IdlePause = cmp.Or(l.IdlePause, DefaultIdlePause)
	l.KeepAlive = cmp.Or(l.KeepAlive, DefaultKeepAlive)
	l.Storage = cmp.Or(l.Storage, DefaultStorage)
	return l
}

// connection returns the limits that package mailconn applies.
func (l Limits) connection() mailconn.Limits {
	return mailconn.Limits{Connections: l.Connections, ConnectionsPerAddress: l.ConnectionsPerAddress,
		AuthFailures: l.AuthFailures, AuthDelay: l.AuthDelay, Login: l.Login, Output: l.Output}
}

// preAuth returns the parser's limits before login.
func (l Limits) preAuth() wire.Limits {
	return wire.Limits{Line: l.Line, Literal: min(l.Literal, preAuthLiteral), InMemory: 2 * preAuthLiteral,
		Discard: preAuthDiscard}
}

// loggedIn returns the parser's limits after login. Up to one message's worth of a refused literal
// is discarded, so that a LITERAL+ client gets NO instead of being disconnected.
func (l Limits) loggedIn() wire.Limits {
	return wire.Limits{Line: l.Line, Literal: l.Literal, InMemory: 4 * l.Literal, Discard: l.AppendSize,
		Literals: edit.MaxAppendMessages + edit.MaxCatenation}
}

// LeastMessageLimit is the lowest MESSAGELIMIT that RFC 9738 section 3 recommends. Tests may set
// [Limits].Messages lower; a node's settings may not.
const LeastMessageLimit = 1000
