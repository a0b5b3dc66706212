package queue

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/mail/keeper"
	"trivet/internal/mail/submit"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// Store is the part of [storage.Store] that the queue uses.
type Store interface {
	QueueChanged() <-chan struct{}
	QueueRetries() uint64
	QueueDestinations(ctx context.Context, now time.Time, after storage.QueueDestination, limit int) ([]storage.QueueDestination, error)
	QueueBacklog(ctx context.Context, domain string, now time.Time, limit int) (int, error)
	LeaseQueue(ctx context.Context, node string, wants []storage.QueueWant, valid time.Duration) (token uint64, count int, err error)
	LeasedRecipients(ctx context.Context, token uint64, domain string) ([]storage.QueueRecipient, error)
	RenewLeases(ctx context.Context, node string, valid time.Duration) (int, error)
	RevokeLeases(ctx context.Context, node string, delay time.Duration) (int, error)
	ExpireLeases(ctx context.Context, valid, delay time.Duration) (int, error)
	LeaseNodes(ctx context.Context) ([]string, error)
	RecordQueue(ctx context.Context, request []byte, node string, results []storage.QueueResult) (refused []int64, err error)
	ChangeQueue(ctx context.Context, change storage.QueueChange, recipients []int64) (int, error)
	QueueMessage(ctx context.Context, id int64) (storage.QueueMessage, error)
	QueueNotices(ctx context.Context, limit int) (map[int64][]storage.QueueRecipient, error)
	OpenBody(ctx context.Context, messageID int64) (*storage.Body, error)
	Prepare(ctx context.Context, r io.Reader) (*storage.Content, error)
	Deliver(ctx context.Context, d storage.Delivery) (storage.Delivered, error)
	Resolve(ctx context.Context, address string) (storage.Recipient, error)
	RouteFor(ctx context.Context, domain string) (*storage.QueueRoute, error)
	SenderRoutes(ctx context.Context) (map[string]bool, error)
	SenderRouteFor(ctx context.Context, sender, destination string) (*storage.QueueRoute, error)
	STSPolicy(ctx context.Context, domain string) (storage.STSPolicy, error)
	KeepSTSPolicy(ctx context.Context, p storage.STSPolicy) error
	CountTLS(ctx context.Context, counts []storage.TLSCount) error
	TLSDomains(ctx context.Context, before int64, limit int) ([]string, error)
	TLSCounts(ctx context.Context, before int64, domain string) ([]storage.TLSCount, error)
	ForgetTLS(ctx context.Context, before int64, domain string) error
	Keepers(ctx context.Context, address string) ([]storage.Account, error)
	Arrival(ctx context.Context, c storedqueue.Custody) (keeper.Arrival, error)
	NoteForKeepers(ctx context.Context, id [32]byte, notes []keeper.Note, reports []storage.QueueReport) error
	RetryMailboxes(ctx context.Context) error
	RevokeOrphans(ctx context.Context, node string, inUse func(token uint64) bool) (int, error)
}

// Observer receives events for metrics. Its methods must not block.
type Observer interface {
	// Result is called for each recipient with "sent", "deferred" or "failed".
	Result(outcome string)
	// Transaction is called with the duration of each SMTP transaction.
	Transaction(took time.Duration)
	// Connection is called for each connection attempt with "connected" or "failed".
	Connection(outcome string)
}

// Config configures a [Queue]. Node, Hostname, Store, Resolver and Submitter are required.
type Config struct {
	Node     string // in leases and traces
	Hostname string // in EHLO and in reports
	Store    Store
	Resolver Resolver
	Logger   *slog.Logger // nil: slog.Default
	Limits   Limits       // the zero value: DefaultLimits
	Observer Observer     // optional

	// Port is the SMTP port of remote servers (default 25). HTTPSPort is the port for fetching
	// MTA-STS policies (default 443).
	Port, HTTPSPort uint16
	// AllowPrivate permits hosts that resolve to private or loopback addresses.
	AllowPrivate bool
	// IPv6 reports whether remote servers would accept mail from the source address used to reach
	// an IPv6 address. Nil means yes.
	IPv6 func(ctx context.Context, to netip.AddrPort) bool
	// WellKnown lists the domains whose mail servers are probed after a delivery has timed out, to tell a blocked port
	// from a server that is down.
	WellKnown []string
	// Self, if set, reports whether an address is one of this system's listeners.
	Self func(netip.AddrPort) bool
	// Healthy reports whether this node may take leases. Nil means always.
	Healthy func() bool
	// Leader reports whether this node expires leases and sends reports. Nil means always.
	Leader func() bool
	// Held reports whether TLS reports (External) or expiry (Destructive) must wait. Nil means never.
	Held func(work.Effect) bool
	// Nodes returns the reachable nodes, including this node. Nil means a single node.
	Nodes func() []string
	// Sign, if set, returns the signature fields to prepend to a message from domain. It is used
	// for reports and for messages converted after signing.
	Sign func(ctx context.Context, domain string, message []byte) (string, error)

	// ReturnTo, if set, maps a reverse path to the address that receives its reports: the original
	// sender, if the path was rewritten for forwarding.
	ReturnTo func(ctx context.Context, sender string) (string, error)
	// KeeperAddress, if set, returns the local part of an address whose bounces an account keeps.
	KeeperAddress func(ctx context.Context, account int64) (string, error)
	// Submitter delivers the queue's own mail.
	Submitter *submit.Service
	// LeaveFields, if set, returns a member's signed unsubscribe fields for the list message with
	// the given header.
	LeaveFields func(ctx context.Context, header []byte, member string) (string, error)
	// Language, if set, returns an account's language tag, such as "de", or "" if unknown.
	Language func(ctx context.Context, account int64) string
	// Ended, if set, is called with a final outcome, such as [EndSent], and a number of recipients.
	Ended func(end string, recipients int)
	// Token, if set, returns an access token for a route with OAuth. It updates the route's
	// credentials if the provider rotates them.
	Token func(ctx context.Context, route *storage.QueueRoute) (string, error)

	RootCAs *x509.CertPool // nil: the system's
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	Now     func() time.Time // nil: time.Now
	// Grace is how long transactions may continue after Run's context is canceled.
	Grace time.Duration
	// Flush is how often the counts for TLS reports are stored, if more often than once a minute.
	Flush time.Duration
}

// Queue delivers queued mail. Create it with [New]. Call [Queue.Run] once; the other methods are safe
// for concurrent use. The workers share its parts, each of which does its own locking.
type Queue struct {
	cfg   Config
	log   *slog.Logger
	slots *slots
	hints *hintCache
	idle  *idlePool
	paces paces
	port  portWatch
	tls   *tlsCounts
	http  *http.Client

	reports *reporter

	leases      *combiner[leaseRequest]
	records     *combiner[recordRequest]
	holders     holders
	unrecorded  sync.WaitGroup // batches of results that are not yet in the log
	workers     sync.WaitGroup
	wake        chan struct{} // a worker ended
	callouts    chan struct{} // semaphore for recipient callouts
	leaseExpiry atomic.Int64  // expiry of this node's leases, Unix nanoseconds

	life context.Context // ends when transactions are cut off
	kill context.CancelFunc
}

// setDefaults fills in the optional fields.
func (cfg *Config) setDefaults() {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	if cfg.Limits == (Limits{}) {
		cfg.Limits = DefaultLimits()
	}
	if cfg.Port == 0 {
		cfg.Port = 25
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}

	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	if cfg.Healthy == nil {
		cfg.Healthy = func() bool { return true }
	}
	if cfg.Leader == nil {
		cfg.Leader = func() bool { return true }
	}
	if cfg.Held == nil {
		cfg.Held = func(work.Effect) bool { return false }
	}

	if cfg.Nodes == nil {
		cfg.Nodes = func() []string { return []string{cfg.Node} }
	}
	if cfg.ReturnTo == nil {
		cfg.ReturnTo = func(_ context.Context, sender string) (string, error) { return sender, nil }
	}
	if cfg.Language == nil {
		cfg.Language = func(context.Context, int64) string { return "" }
	}
	if cfg.Ended == nil {
		cfg.Ended = func(string, int) {}
	}

	if cfg.Observer == nil {
		cfg.Observer = noopObserver{}
	}
}

// New returns a Queue. Call [Queue.Run] to start it.
func New(cfg Config) *Queue {
	cfg.setDefaults()

	q := &Queue{
		cfg:      cfg,
		log:      cfg.Logger,
		slots:    newSlots(cfg.Limits),
		hints:    newHintCache(cfg.Store.QueueRetries),
		idle:     newIdlePool(),
		tls:      newTLSCounts(cfg.Now),
		wake:     make(chan struct{}, 1),
		callouts: make(chan struct{}, maxCallouts),
	}

	q.http = q.newHTTP()
	q.reports = &reporter{queue: q, cfg: &q.cfg, log: q.log, notices: make(chan struct{}, 1)}
	q.leases = newCombiner(maxCombined, q.takeLeases)
	q.records = newCombiner(maxCombined, q.putRecords)
	q.life, q.kill = context.WithCancel(context.Background())
	return q
}

// maxCombined limits the worker requests batched into one command.
const maxCombined = 200

// noopObserver is the default Observer.
type noopObserver struct{}

func (noopObserver) Result(string)             {}
func (noopObserver) Transaction(time.Duration) {}
func (noopObserver) Connection(string)         {}

func (q *Queue) httpTLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: q.cfg.RootCAs}
}

// Scheduler intervals.
const (
	pollEvery = time.Second
	// minPollInterval is the minimum time between scans for due destinations.
	minPollInterval = 10 * time.Millisecond
	// preferredHeadStart is how long other nodes leave a due destination to its preferred node.
	preferredHeadStart = time.Second
	// busyPause is how long a destination is skipped when its host is at the connection limit.
	busyPause = 200 * time.Millisecond
	// provenFor is how long after a successful delivery a destination may have several connections.
	provenFor = time.Minute
)

// Run sends mail until ctx is canceled. It then waits up to Grace for running transactions and
// releases the recipients that it has not tried.
func (q *Queue) Run(ctx context.Context) {
	background, stop := context.WithCancel(context.Background())
	var helpers sync.WaitGroup
	for _, help := range []func(context.Context){q.leases.work, q.records.work, q.renew} {
		helpers.Go(func() { help(background) })
	}

	helpers.Go(func() { q.watchLeases(ctx) })
	helpers.Go(func() { q.watchMailboxes(ctx) })
	helpers.Go(func() { q.reports.sendReports(ctx) })
	helpers.Go(func() { q.reports.reportTLS(ctx) })

	if q.revokeOldLeases(ctx) {
		q.loop(ctx)
	}

	// Lease renewal and recording must outlast the workers, or their results would be lost.
	cut := time.AfterFunc(q.cfg.Grace, q.kill)
	q.workers.Wait()
	q.idle.close()
	q.unrecorded.Wait()
	cut.Stop()

	stop()
	q.kill()
	helpers.Wait()
	q.http.CloseIdleConnections()
}
