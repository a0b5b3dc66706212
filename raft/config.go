package raft

import (
	"cmp"
	"context"
	"crypto/cipher"
	"crypto/tls"
	"errors"
	"log/slog"
	"math"
	"net"
	"net/http"
	"net/netip"
	"time"

	hraft "github.com/hashicorp/raft"
)

// These limits are not settings: all nodes must agree on them, or they protect this package.
const (
	// MaxProposalBytes is the size of the largest proposal. Callers send larger data in parts,
	// ahead of the command that uses them.
	MaxProposalBytes = 4 << 20
	// maxApplyBytes and maxApplyEntries limit one call of StateMachine.Apply. A single entry may be
	// larger.
	maxApplyBytes   = 8 << 20
	maxApplyEntries = 512
	// maxAppendEntries limits an AppendEntries RPC. The library reads all its entries into memory
	// before transport can limit their total size.
	maxAppendEntries = 64
	// commitTimeout is the longest delay before an idle leader sends its commit index to a
	// follower.
	commitTimeout = 20 * time.Millisecond
)

// Defaults of Config.
const (
	DefaultLogBytes      = 64 << 20
	DefaultSnapshotBytes = 64 << 20
	DefaultSegmentBytes  = 32 << 20
	DefaultInflightBytes = 16 << 20
	DefaultHeartbeat     = 250 * time.Millisecond
	DefaultLease         = 200 * time.Millisecond
	DefaultDiskTimeout   = 10 * time.Second
)

// Config holds the settings of a node. Zero values select the defaults.
type Config struct {
	// Dir holds the log, the vote and the snapshot marker. It is created with mode 0700.
	Dir string
	// NodeID identifies this node in the cluster. It never changes and is never reused.
	NodeID string
	// Logger receives this node's messages; nil discards them. The Raft library's info messages are
	// logged at debug level.
	Logger *slog.Logger
	// Version is this node's release, which it reports to the other nodes.
	Version string
	// Level is the feature level of this release, which the node reports to the others. A snapshot
	// is sent only to nodes of this level or a later one.
	Level int

	// Listener accepts Raft and RPC connections from other nodes, and is closed by the node. It is
	// nil for a single node. With a Listener, Address, ServerTLS and ClientTLS are required.
	Listener net.Listener
	// Address is the host:port at which the other nodes reach Listener. It may change across a
	// restart; the node then informs the others.
	Address string
	// ServerTLS and ClientTLS return this node's mutual TLS configuration. They are called for each
	// connection, so a renewed certificate takes effect. ServerTLS must set Certificates and
	// ClientCAs, ClientTLS must set Certificates and RootCAs; this package sets the rest. A
	// certificate identifies its node by the URI trivet://node/ID or by its CommonName.
	ServerTLS, ClientTLS func() *tls.Config
	// Joining lets the node start without a log. It asks Peers to add it as a learner until they
	// do. Joining is ignored once there is a log.
	Joining bool
	// Peers are host:port addresses of other nodes. While there is no leader, they are also probed
	// for members whose address has changed.
	Peers []string
	// Hosts returns more addresses to probe for the member id. It is called repeatedly, and may be
	// nil.
	Hosts func(ctx context.Context, id string) []netip.Addr
	// Replica keeps this node a learner: it is never promoted to voter.
	Replica bool
	// Barred reports whether a node is a former member. Such a node is refused. Barred is called
	// for each connection and request from a non-member with a certificate. If it is nil, only
	// removals that this process has seen count.
	Barred func(id string) bool
	// Handlers are additional RPCs on the cluster port, by path. Only members can call them; see
	// PeerID. Paths below /raft/ are reserved.
	Handlers map[string]http.Handler
	// Public are RPCs, by path, that need no certificate, so their input is untrusted. The body is
	// limited to 64 KiB and the request to 10 s.
	Public map[string]http.Handler

	// LogBytes is how much of the log is kept after a snapshot, so that a follower can catch up
	// without one. Only whole segments are deleted.
	LogBytes int64
	// Retain returns the first index that a backup has yet to read, or math.MaxUint64. The log is
	// kept from there, unless that takes over 1 GiB or disk space is short. It may be nil.
	Retain func() uint64
	// AfterLoss is called on a new leader whose log may lack acknowledged entries, because a majority of the
	// voters are copies or a copy was trusted; see [MarkCopy]. Until it returns nil, it is repeated, and only
	// proposals with its context are appended. The entries after behind may not be those that were
	// acknowledged; 0 means that there are none. It may be nil.
	AfterLoss func(ctx context.Context, behind uint64) error
	// Opening returns an entry that a leader appends before the first proposal of its term. While it returns nil, it is
	// asked again before each group of proposals. It may be nil.
	Opening func() []byte
	// SnapshotBytes is how much the log grows before the node takes a snapshot and truncates it.
	SnapshotBytes int64
	// SegmentBytes is the size of one log file, preallocated. A file can exceed it by one batch.
	SegmentBytes int
	// InflightBytes limits the total size of pending proposals. Further calls of Propose wait.
	InflightBytes int64
	// MinFreeBytes is the disk reserve: with less free space, proposals fail with ErrDiskFull. 0
	// disables the check.
	MinFreeBytes uint64
	// FreesRoom reports whether a proposal will free disk space. Such a proposal may use most of
	// MinFreeBytes. nil means that none does.
	FreesRoom func(proposal []byte) bool
	// HeartbeatTimeout is how long a follower waits for its leader before it starts an election.
	// The actual wait is random, between one and two times this value.
	HeartbeatTimeout time.Duration
	// ElectionTimeout is how long a candidate waits for votes; at least HeartbeatTimeout.
	ElectionTimeout time.Duration
	// LeaseTimeout is how long a leader stays leader without contact to a majority; at most
	// HeartbeatTimeout.
	LeaseTimeout time.Duration
	// DiskTimeout is how long a write of the log, the vote or the state may block before it counts
	// as a fault. A leader with this fault stops sending heartbeats, so that another is elected.
	DiskTimeout time.Duration
	// Cipher encrypts the entries on this node's disk, and may be nil. Its nonces are random, so they
	// must be long. See [Reencrypt] for a log that exists.
	Cipher cipher.AEAD
	// Failpoint is for tests: it is called at each of Sites, and an error it returns becomes that operation's error.
	Failpoint func(site string) error

	// dial opens connections to other nodes. Tests replace it.
	dial func(ctx context.Context, network, address string) (net.Conn, error)

	commitTimeout time.Duration // tests override the constant
}

// withDefaults validates c, fills in its zero values, and creates c.Dir if necessary.
func (c Config) withDefaults() (Config, error) {
	if c.Dir == "" || c.NodeID == "" {
		return c, errors.New("settings Dir and NodeID are required")
	}

	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}

	if c.Listener != nil && (c.Address == "" || c.ServerTLS == nil || c.ClientTLS == nil) {
		return c, errors.New("setting Listener needs Address, ServerTLS and ClientTLS")
	}

	c.LogBytes = cmp.Or(max(c.LogBytes, 0), DefaultLogBytes)
	c.SnapshotBytes = cmp.Or(max(c.SnapshotBytes, 0), DefaultSnapshotBytes)
	c.SegmentBytes = cmp.Or(max(c.SegmentBytes, 0), DefaultSegmentBytes)
	c.InflightBytes = cmp.Or(max(c.InflightBytes, 0), DefaultInflightBytes)
	c.HeartbeatTimeout = cmp.Or(max(c.HeartbeatTimeout, 0), DefaultHeartbeat)
	c.ElectionTimeout = cmp.Or(max(c.ElectionTimeout, 0), c.HeartbeatTimeout)
	c.LeaseTimeout = cmp.Or(max(c.LeaseTimeout, 0), min(DefaultLease, c.HeartbeatTimeout))
	c.DiskTimeout = cmp.Or(max(c.DiskTimeout, 0), DefaultDiskTimeout)

	if c.dial == nil {
		c.dial = (&net.Dialer{KeepAliveConfig: keepAlive}).DialContext
	}

	// The largest proposal must fit, or it would wait for ever.
	c.InflightBytes = max(c.InflightBytes, MaxProposalBytes)
	if c.FreesRoom == nil {
		c.FreesRoom = func([]byte) bool { return false }
	}

	c.commitTimeout = cmp.Or(c.commitTimeout, commitTimeout)
	if c.Retain == nil {
		c.Retain = retainNothing
	}
	if c.Failpoint == nil {
		c.Failpoint = noFailpoint
	}
	return c, makeDir(c.Dir)
}

// library returns the Raft library's configuration.
func (c Config) library() *hraft.Config {
	lib := hraft.DefaultConfig()
	lib.LocalID = hraft.ServerID(c.NodeID)
	lib.HeartbeatTimeout = c.HeartbeatTimeout
	lib.ElectionTimeout = c.ElectionTimeout
	lib.LeaderLeaseTimeout = c.LeaseTimeout

	// Group commit: entries that queue during one fsync form the next batch.
	lib.BatchApplyCh = true
	lib.MaxAppendEntries = maxApplyEntries
	if c.Listener != nil {
		lib.MaxAppendEntries = maxAppendEntries
		lib.CommitTimeout = c.commitTimeout
	}

	lib.NoLegacyTelemetry = true
	lib.ShutdownOnRemove = false

	// The state machine's files are the snapshot: there is nothing to restore at start-up, and
	// snapshotLoop decides when to take one.
	lib.NoSnapshotRestoreOnStart = true
	lib.SnapshotInterval = 365 * 24 * time.Hour
	lib.SnapshotThreshold = math.MaxUint64
	return lib
}
