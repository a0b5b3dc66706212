package outbound

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"trivet/dns"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/gate"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/outage"
	"trivet/internal/node/entrance"
	"trivet/internal/node/publicdns"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/metrics"
	"trivet/node/replica"
	"trivet/smtp"
	"trivet/smtp/queue"
	"trivet/storage"
	"trivet/web"
)

// Sender runs the queue on this node, and sends the server's own mail.
type Sender struct {
	*replica.Replica
	metrics *metrics.Metrics

	sending  atomic.Pointer[queue.Queue]
	started  chan struct{} // closed once sending is set
	searches chan struct{} // a slot for each running search of traces
	tokens   sync.Mutex    // a refresh token may be good for one request only
	unknown  unknownClient
}

// New returns a sender whose queue starts with [Sender.Run].
func New(r *replica.Replica, counters *metrics.Metrics) *Sender {
	return &Sender{Replica: r, metrics: counters, started: make(chan struct{}), searches: make(chan struct{}, maxSearches)}
}

// peers tells the queue which nodes are reachable and which addresses are this node's own.
type peers struct {
	sender *Sender
	nodes  atomic.Pointer[[]string] // in contact
}

// inContact is how recently a node must have answered to count as reachable.
const inContact = 5 * time.Second

// Feature declares outgoing mail. receiving returns the argument of [Sender.Run].
func (s *Sender) Feature(receiving func() smtp.Config) feature.Part {
	return feature.Part{
		Name:       "queue",
		Operations: s.Operations(),
		Reads:      []string{"gateway.list", "queue.list", "queue.show", "route.list", "secondary.list", "trace"},
		Changes: []string{"gateway.add", "gateway.remove",
			"queue.change", "route.remove", "route.set", "secondary.add", "secondary.remove"},
		Jobs: func() []work.Job {
			deliver := func(ctx context.Context) { s.Run(ctx, receiving()) }
			return []work.Job{
				{Name: "deliver queued mail", Effect: work.Requested, EveryNode: true, Run: work.Func(deliver)},
				{Name: "update the networks of gateways", Effect: work.Requested, Every: providersEvery, Run: s.refreshProviders},
			}
		},
		Findings: []feature.Check{
			{Topic: health.Setup, Run: s.providerFindings},
			{Topic: health.Queue, Run: s.outageFindings},
			{Topic: health.Spam, Scope: feature.Machine, Run: s.unknownClientFindings},
		},
		Once:  []string{"queue.change", "route.set"},
		Holds: []gate.Hold{{List: s.waiting, Activate: s.decideInherited}, {List: s.stoppedMessages}},
		None:  feature.Pages,
	}
}

// Run delivers queued mail until ctx ends.
func (s *Sender) Run(ctx context.Context, receiving smtp.Config) {
	sender := &peers{sender: s}
	sender.look(ctx)
	six := ipv6Choice{s.Replica, publicdns.New(s.Replica, s.Resolver)}
	q := queue.New(queue.Config{
		Node:         s.ID(),
		Hostname:     s.Hostname(),
		Store:        s.Store,
		Resolver:     queueResolver{s.Resolver},
		Logger:       s.Log,
		Limits:       s.Settings.Queue.Limits(),
		Observer:     s.metrics,
		Port:         uint16(s.Settings.Queue.DeliveryPort),
		AllowPrivate: bool(s.Settings.Queue.DeliverToPrivate),
		WellKnown:    outage.WellKnown,
		Self:         sender.self,
		Healthy:      func() bool { return s.Raft.Ready() == nil && !s.Gate.HoldsQueue() },
		Leader:       s.Leads,
		Held:         s.Gate.Holds,
		Nodes:        func() []string { return *sender.nodes.Load() },
		Now:          s.Now,
		Sign:         s.SignOrNot,
		Grace:        time.Duration(s.Settings.ShutdownTimeout),
		Flush:        time.Duration(s.Settings.Housekeeping),
		IPv6:         six.isWelcome,
		ReturnTo:     receiving.ReturnTo,
		Language:     s.languageOf,
		Ended:        s.metrics.Ended,
		LeaveFields:  s.leaveFields,
		Dial:         six.dial,
		Token:        s.routeToken,

		KeeperAddress: envelope.SRS{Key: receiving.SRSKey, Now: s.Now}.KeeperAddress,
		Submitter:     entrance.New(s.Replica),
	})
	if s.sending.Swap(q) == nil {
		close(s.started)
	}

	watching, stop := context.WithCancel(ctx)
	defer stop()
	go clock.Every(watching, inContact/2, sender.look)
	q.Run(ctx)
}

// languageOf returns the language of an account's web pages, or "" if that is
// unknown.
func (s *Sender) languageOf(ctx context.Context, account int64) string {
	preferences, err := s.Store.Preferences(ctx, account)
	if err != nil {
		return "" // the report is in the language of the message
	}
	return preferences[web.PreferenceLanguage]
}

func (p *peers) look(ctx context.Context) {
	self := p.sender.ID()
	nodes := []string{self}
	ctx, cancel := context.WithTimeout(ctx, replica.StatusTimeout)
	defer cancel()
	members, err := p.sender.Raft.Members(ctx)
	if err != nil && p.nodes.Load() != nil {
		return // the last list is better than none
	}
	for _, m := range members {
		if m.ID != self && m.Ready && m.LastContact >= 0 && m.LastContact < inContact {
			nodes = append(nodes, m.ID)
		}
	}
	slices.Sort(nodes)
	p.nodes.Store(&nodes)
}

// self reports whether a is this node's own SMTP address.
func (p *peers) self(a netip.AddrPort) bool {
	l := p.sender.Listeners[config.ListenSMTP]
	if l == nil {
		return false
	}
	own, err := netip.ParseAddrPort(l.Addr().String())
	if err != nil || own.Port() != a.Port() {
		return false
	}
	if !own.Addr().IsUnspecified() {
		return own.Addr().Unmap() == a.Addr().Unmap()
	}
	if a.Addr().IsLoopback() {
		return true
	}
	interfaces, _ := net.InterfaceAddrs() // on error, counting Received fields still stops a loop
	return slices.ContainsFunc(interfaces, func(i net.Addr) bool {
		prefix, err := netip.ParsePrefix(i.String())
		return err == nil && prefix.Addr().Unmap() == a.Addr().Unmap()
	})
}

// queueResolver adapts the DNS resolver's TLSA records to the queue's type.
type queueResolver struct{ *dns.Resolver }

func (r queueResolver) LookupTLSA(ctx context.Context, name string) ([]queue.TLSA, error) {
	records, err := r.Resolver.LookupTLSA(ctx, name)
	out := make([]queue.TLSA, len(records))
	for i, t := range records {
		out[i] = queue.TLSA(t)
	}
	return out, err
}

// Queue returns the running queue, or nil before it has started.
func (s *Sender) Queue() *queue.Queue { return s.sending.Load() }

// queueStart bounds the time from the node's first client to the start of its queue.
const queueStart = replica.StatusTimeout + 3*time.Second

// awaitQueue is like [Sender.Queue], but waits for a queue that is about to start.
func (s *Sender) awaitQueue(ctx context.Context) *queue.Queue {
	if s.Gate.Holds(work.Requested) {
		return s.Queue()
	}

	select {
	case <-s.started:
	case <-ctx.Done():
	case <-time.After(queueStart):
	}
	return s.Queue()
}

// ForbiddenHosts implements [zone.Zones.ForbiddenHosts].
func (s *Sender) ForbiddenHosts(ctx context.Context, domain string, hosts []string) ([]string, error) {
	q := s.awaitQueue(ctx)
	if q == nil {
		return nil, errors.New("this node does not send yet")
	}
	return q.ForbiddenHosts(ctx, domain, hosts)
}

// Operations returns the operations on the queue, routes, gateways and secondary domains.
func (s *Sender) Operations() map[string]control.Operation {
	return control.Merge(
		map[string]control.Operation{
			"queue.list":   control.Op(s.listQueue),
			"queue.show":   control.Op(s.showQueue),
			"queue.change": control.Op(s.changeQueueHere),
			"trace":        control.Op(s.trace),
			"route.set":    control.Op(s.setRoute),
			"route.list": control.Op(func(
				ctx context.Context, _ control.Nothing,
			) ([]storage.QueueRoute, error) {
				return s.Store.Routes(ctx)
			}),
			"route.remove": control.Op(s.removeRoute),
		},
		s.secondaryOperations(),
		s.gatewayOperations(),
	)
}
