package doctor

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"trivet/hosting"
	"trivet/internal/feature"
	"trivet/internal/node/demodns"
	"trivet/internal/node/publicdns"
	"trivet/node/antispam"
	"trivet/node/backups"
	"trivet/node/certs"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/node/zone"
	"trivet/raft"
	"trivet/storage"
	"trivet/web"
)

// Node holds the parts of a node that the checks examine.
type Node struct {
	*replica.Replica
	Sites   *hosting.Server
	Sandbox func(context.Context) (landlock bool, err error) // probes the application sandbox
	// SignOn returns the findings of single sign-on. It contacts the providers if live is set.
	SignOn func(ctx context.Context, live bool) []health.Finding
	// CheckRoute tries a route, and returns what it saw; it may be nil.
	CheckRoute func(context.Context, storage.QueueRoute) ([]string, error)
	// Declared has the checks of all features.
	Declared []feature.Check

	cluster  *cluster.Membership
	certs    *certs.Manager
	zones    *zone.Zones
	backups  *backups.Scheduler
	spam     *antispam.Service
	terms    termHistory
	lastSlow atomic.Pointer[slowResult] // for the overview
}

// slowResult holds the findings of the slow checks.
type slowResult struct {
	found  []health.Finding
	online bool // the checks asked the network
}

// New returns a Node that examines the given parts.
func New(
	r *replica.Replica, members *cluster.Membership, certificates *certs.Manager, zones *zone.Zones,
	scheduler *backups.Scheduler, filter *antispam.Service,
) *Node {
	return &Node{
		Replica: r,
		cluster: members,
		certs:   certificates,
		zones:   zones,
		backups: scheduler,
		spam:    filter,
	}
}

// Options selects the checks of `trivet doctor`.
type Options struct {
	Offline      bool   `json:"offline"`       // contact only this machine and the other nodes
	NoBlocklists bool   `json:"no_blocklists"` // skip blocklist lookups
	NTP          string `json:"ntp"`           // HOST:PORT of a time server
	// Exchange lists the mail servers to test, as HOST:PORT. The default is those of well-known
	// domains.
	Exchange []string `json:"exchange"`
}

// checkup examines one node, its cluster and its domains.
type checkup struct {
	node    *Node
	in      Options
	dns     zone.Lookups
	public  zone.Lookups // for the cluster's own names and addresses
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	members []raft.Member
	hosts   []cluster.Host
	ours    []netip.Addr // the cluster's IP addresses

	ipv6 config.Automatic // whether mail leaves over IPv6
	// smarthost is the route that all outgoing mail takes, or nil if mail is delivered directly.
	smarthost *storage.QueueRoute
	routes    []storage.QueueRoute
}

const (
	// doctorTimeout limits all checks together; some of them wait for timeouts.
	doctorTimeout = 45 * time.Second
	// maxParallelQuestions limits how many checks run at once.
	maxParallelQuestions = 8
)

// examine runs the checks of `trivet doctor`. The findings cover the cluster first, then the network
// and the domains, and then the other nodes' machines.
func (n *Node) examine(ctx context.Context, in Options) ([]health.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()

	var omitted []health.Finding
	if n.Settings.Resolver == demodns.Setting && !in.Offline && len(in.Exchange) == 0 {
		omitted = []health.Finding{{Check: health.Say("resolver"), Status: health.OK, Found: health.Say("resolver-demo")}}
		in = offline
	}
	if in.Offline || n.Gate.CheckConnect() != nil {
		in = offline
	}

	d, err := n.newCheckup(ctx, in)
	if err != nil {
		return nil, err
	}
	return append(d.withOthers(ctx, true, d.quick, d.slow), omitted...), nil
}

// examineQuickly is like an offline examine, but repeats the last findings of the slow checks.
func (n *Node) examineQuickly(ctx context.Context, _ control.Nothing) ([]health.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()

	d, err := n.newCheckup(ctx, offline)
	if err != nil {
		return nil, err
	}

	recent := func(context.Context) []health.Finding { return n.recentSlow() }
	return d.withOthers(ctx, false, d.quick, recent), nil
}

func (n *Node) recentSlow() []health.Finding {
	if last := n.lastSlow.Load(); last != nil {
		return last.found
	}
	return nil
}

// offline contacts nobody outside. Within a checkup, Offline leaves block lists and the time server to
// their own options.
var offline = Options{Offline: true, NoBlocklists: true}

func (n *Node) newCheckup(ctx context.Context, in Options) (*checkup, error) {
	resolver, err := n.NewResolver()
	if err != nil {
		return nil, err
	}
	d := &checkup{node: n, in: in, dns: resolver, public: publicdns.New(n.Replica, resolver),
		dial: n.Settings.Queue.Source.Dial, ipv6: n.Settings.Queue.IPv6}
	if d.members, err = n.Raft.Members(ctx); err != nil {
		return nil, replica.StorageError(err)
	}
	if d.hosts, err = n.cluster.Hosts(ctx); err != nil {
		return nil, err
	}
	d.routes, err = n.Store.Routes(ctx)
	if err != nil {
		return nil, err
	}
	d.smarthost = zone.SmarthostOf(d.routes, "")
	if !in.Offline || !in.NoBlocklists {
		d.ours = n.cluster.Addresses(ctx, d.public, d.hosts)
	}
	return d, nil
}

// question is a single check.
type question func(ctx context.Context) []health.Finding

func failing(check web.Phrase, err error) question {
	return func(context.Context) []health.Finding {
		return []health.Finding{{
			Check:  check,
			Status: health.Fail,
			Found:  web.Verbatim(err.Error()),
		}}
	}
}

// inParallel runs the checks concurrently and returns their findings in the order of the checks.
func inParallel(ctx context.Context, questions []question) []health.Finding {
	answers := make([][]health.Finding, len(questions))
	slots := make(chan struct{}, maxParallelQuestions)
	var all sync.WaitGroup
	for i, ask := range questions {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			answers[i] = ask(ctx)
		})
	}
	all.Wait()
	return slices.Concat(answers...)
}

// Operations returns the control operations of `trivet doctor` and the overview.
func (n *Node) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"doctor":       health.Op(n.examine),
		"doctor.quick": health.Op(n.examineQuickly),
	}
}

// Feature declares 'trivet doctor'.
func (n *Node) Feature() feature.Part {
	return feature.Part{
		Name:       "doctor",
		Operations: n.Operations(),
		Reads:      []string{"doctor", "doctor.quick"},
		Peers:      map[string]http.Handler{pathFindings: control.PeerHandler(n.serveFindings)},
		None:       feature.Pages | feature.Findings | feature.Jobs,
	}
}
