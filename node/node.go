package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/imap"
	"trivet/internal/feature"
	"trivet/internal/feature/encryption"
	"trivet/internal/feature/founding"
	"trivet/internal/feature/invitation"
	"trivet/internal/mail"
	"trivet/internal/protocol/jmap/jmappush"
	"trivet/internal/protocol/mailconn"
	"trivet/node/access"
	"trivet/node/alerts"
	"trivet/node/antispam"
	"trivet/node/apps"
	"trivet/node/automation"
	"trivet/node/backups"
	"trivet/node/calendars"
	"trivet/node/certs"
	"trivet/node/clock"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/dbmail"
	"trivet/node/doctor"
	"trivet/node/fetching"
	"trivet/node/integrity"
	"trivet/node/internal/balancer"
	"trivet/node/jobs"
	"trivet/node/journal"
	"trivet/node/manage"
	"trivet/node/manifest"
	"trivet/node/metrics"
	"trivet/node/notify"
	"trivet/node/outbound"
	"trivet/node/privacy"
	"trivet/node/provision"
	"trivet/node/replica"
	"trivet/node/reports"
	"trivet/node/sites"
	"trivet/node/sso"
	"trivet/node/tiering"
	"trivet/node/transfer"
	"trivet/node/zone"
	"trivet/pgwire"
	"trivet/raft"
	"trivet/smtp"
	"trivet/storage"
	"trivet/web"
	webmail "trivet/web/mail"
	"trivet/web/sql"
)

// Node is a running server: a replica, the parts that operate on it, and the protocol servers.
//
// One goroutine calls [Node.Serve], once, and then [Node.Close]. The node has no lock: Open and Serve
// set its fields while they start it, and the parts synchronize themselves.
type Node struct {
	*replica.Replica
	parts
	servers
	features    []feature.Part
	hold        hold
	jobsStarted atomic.Bool // by Serve
	unlock      func()      // unlocks the data directory
	resumed     bool        // the listeners were inherited, so clients may be waiting
	failed      bool        // a service has failed, which counts as a crash
}

// parts holds the components from the subpackages, in dependency order.
type parts struct {
	metrics    *metrics.Metrics
	balancer   *balancer.Front
	jobs       *jobs.Runner
	journal    *journal.Journal
	notifier   *notify.Notifier
	cluster    *cluster.Membership
	integrity  *integrity.Checker
	certs      *certs.Manager
	zones      *zone.Zones
	calendars  *calendars.Part
	directory  *manage.Directory
	manifest   *manifest.Applier
	outbound   *outbound.Sender
	reports    *reports.Reporter
	spam       *antispam.Service
	backups    *backups.Scheduler
	tiering    *tiering.Service
	sites      *sites.Service
	automation *automation.Part
	dbmail     *dbmail.Part
	fetching   *fetching.Part
	sso        *sso.Service
	provision  *provision.API
	privacy    *privacy.Service
	apps       *apps.Service
	access     *access.Service
	doctor     *doctor.Node
	alerts     *alerts.Monitor
	mail       *mail.Service

	connections *auth.Connections
}

// servers holds the servers that [Node.Serve] creates.
type servers struct {
	guard      *auth.Guard
	web        *web.Server
	shell      *web.Shell
	sqlAPI     *sql.Server
	jmapPush   *jmappush.Service
	webmail    *webmail.Room
	imports    *transfer.ImportJobs
	moves      moveLog
	sqlConns   *connQueue            // connections from 'trivet sql'
	webConns   map[string]*connQueue // connections from the forward proxy, by listener
	translator *pgwire.Server

	// These are nil until the state can be read. They are atomic because HTTP and the control socket
	// are served before that.
	authenticator atomic.Pointer[auth.Authenticator]
	submission    atomic.Pointer[smtp.Server]
	imap          atomic.Pointer[imap.Server]
	pop3          atomic.Pointer[mailconn.Server]
	manageSieve   atomic.Pointer[mailconn.Server]
}

// Options configures [Open].
type Options struct {
	Dir      datadir.Dir
	Settings config.Settings
	Log      *slog.Logger
	Version  string // of this binary
	AnyPort  bool   // fall back to a free port if one is in use

	Inherited []net.Listener // listeners handed over by the previous process

	Description *founding.Description // if not nil, the node admits the machines that have it too
	ServiceName string                // if not empty, a cluster that has never had a name takes it
	ListenGiven bool                  // Settings.Listen replaces the listeners of node.toml
}

// Open locks a data directory that was set up or joined, and opens its listeners, state and log.
// Until [Node.Serve] is called, the node answers only other nodes.
func Open(ctx context.Context, o Options) (n *Node, err error) {
	defer func() { err = adviseOnSpace(o.Dir, err) }()

	unlock, err := o.Dir.Lock()
	if err != nil {
		return nil, err
	}

	open, rest := o.Settings.Listen.Adopt(o.Inherited)
	defer func() {
		if err != nil {
			open.Close()
			unlock()
		}
	}()

	if err := o.Dir.CheckHasNode(); err != nil {
		return nil, err
	}
	if err := openKey(ctx, o.Dir, o.Settings); err != nil {
		return nil, err
	}
	if err := cluster.RefuseOldMembers(ctx, o.Dir, string(o.Settings.Node)); err != nil {
		return nil, err
	}

	noteCrash(o, clock.New()())
	if err := finishRecovery(ctx, o.Dir, o.Settings, o.Log); err != nil {
		return nil, err
	}
	if err := recoverCopy(ctx, o.Dir, o.Settings, o.Log); err != nil {
		return nil, err
	}

	renewStamp(o.Dir, o.Log)
	beginRun(o)
	defer func() {
		if err != nil {
			endRun(o)
		}
	}()

	if err := o.Dir.CheckListens(o.Settings.Listen); err != nil {
		return nil, err
	}

	// Listen before the slow steps, because a port in use is the most likely error.
	err = WaitFor(ctx, o.Log, func() error {
		opened, err := o.Dir.OpenListeners(rest, o.AnyPort)
		maps.Copy(open, opened)
		return err
	})
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}

	if err := cluster.NoteMigration(o.Dir); err != nil { // a node must start on a full disk
		o.Log.Warn("cannot record the migration; the next start asks the members for their release again", "error", err)
	}
	if n, err = assemble(o, open); err != nil {
		return nil, err
	}

	n.resumed = len(o.Inherited) > 0
	n.unlock = func() {
		leaveEmptyWALs(o.Dir, o.Log)
		renewStamp(o.Dir, o.Log)
		if n.failed {
			beginRun(o) // the old mark means nothing under the new stamp
		} else {
			endRun(o)
		}
		unlock()
	}
	return n, nil
}

// spaceToStart is the free space below which a failed start is blamed on the disk.
const spaceToStart = 1 << 20

// adviseOnSpace adds the next step to the error of a start on a full disk, for which SQLite may say only "disk I/O error".
func adviseOnSpace(dir datadir.Dir, err error) error {
	if err == nil {
		return nil
	}

	free, known := (&datadir.DiskSpace{Path: string(dir)}).Free(time.Now())
	if storage.IsDiskFull(err) || known && free < spaceToStart {
		return fmt.Errorf("%w; the disk of %s is full: free some space there, and start the node again", err, dir)
	}
	return err
}

// openKey loads the data key of an encrypted directory. The caller holds the lock of the directory.
func openKey(ctx context.Context, dir datadir.Dir, s config.Settings) error {
	source := encryption.Source{File: s.EncryptionKeyFile, Command: s.EncryptionKeyCommand}
	return encryption.Open(ctx, string(dir), source)
}

// openOffline opens a node without listeners. The caller holds the lock of the directory.
func openOffline(dir datadir.Dir, s config.Settings, log *slog.Logger) (*Node, error) {
	return assemble(Options{Dir: dir, Settings: s, Log: log}, nil)
}

// assemble opens the state, creates the parts and opens the Raft log.
func assemble(o Options, open config.Listeners) (n *Node, err error) {
	n = &Node{unlock: func() {}, hold: newHold()}
	n.metrics = metrics.New(o.Version)
	c := replica.Config{
		Dir:       o.Dir,
		Settings:  o.Settings,
		Listeners: open,
		Log:       o.Log,
		Version:   o.Version,
	}

	if n.Replica, err = replica.Open(c, n.metrics); err != nil {
		return nil, err
	}

	n.makeParts()
	n.cluster.Description = o.Description
	n.cluster.ListenGiven = o.ListenGiven
	n.cluster.WantedName = o.ServiceName
	n.addFeatures()

	if err := n.OpenLog(n.configureRaft); err != nil {
		return nil, errors.Join(adviseOnLog(o.Dir, err), n.Store.Close())
	}

	n.Store.SetPeer(n.integrity.FetchBody)
	n.Store.SetLaggards(n.cluster.Laggards)
	n.Attach(n.metrics.Proposal)
	return n, nil
}

func (n *Node) makeParts() {
	r := n.Replica
	n.connections = auth.NewConnections(auth.ConnectionsConfig{Store: r.Store, Logger: r.Log,
		Now: r.Now, MaxIsolation: time.Duration(r.Settings.MaxIsolation), Halted: n.halted,
		InContact: func() bool { return r.Raft.InContact() }}) // the log is not open yet
	n.translateSQL()
	n.balancer = balancer.New(r.Settings.ProxyProtocol, r.Log)
	n.jobs = jobs.NewRunner()
	n.journal = journal.New(r)
	n.notifier = notify.New(r)

	n.cluster = cluster.New(r, n.serving)
	n.integrity = integrity.New(r, n.journal, n.jobs)
	n.certs = certs.New(r, n.cluster)
	n.cluster.Certificates = n.certs
	n.zones = zone.New(r, n.cluster)
	n.zones.NeedsProvider = n.certs.UsesZone
	n.directory = manage.New(r, n.zones)
	n.manifest = manifest.New(r, n.journal, n.operations)

	n.outbound = outbound.New(r, n.metrics)
	n.zones.ForbiddenHosts = n.outbound.ForbiddenHosts
	n.calendars = calendars.New(r, calendars.Config{Journal: n.journal,
		Submission: n.submission.Load, Remind: n.remind, Translate: n.translate})
	n.directory.Invitations = &invitation.Service{Store: r.Store, Now: r.Now, PageURL: r.PageURL, Actor: journal.Actor, Mail: n.outbound.QueueText}
	n.directory.Calendars = n.calendars.Service
	n.reports = reports.New(r, n.outbound)
	n.spam = antispam.New(r, n.cluster, n.metrics)

	n.backups = backups.New(r, n.cluster, n.jobs)
	n.tiering = tiering.New(r, n.backups, n.jobs)

	n.sites = sites.New(r, sites.Parts{Cluster: n.cluster, Certs: n.certs, Journal: n.journal,
		Spam: n.spam, Outbound: n.outbound, Auth: n.authenticator.Load, Connections: n.connections,
		AcceptWeb: n.acceptWeb})
	n.Dispatcher.AskToYield = n.askToYield
	n.fetching = fetching.New(r, n.spam, n.outbound, n.submitter)
	n.automation = automation.New(r, n.outbound, n.submitter)
	n.dbmail = dbmail.New(r, n.sites, n.submitter)

	n.sso = sso.New(r, n.journal)
	n.provision = provision.New(r, n.journal)
	n.privacy = privacy.New(r, n.journal, n.directory, n.backups, n.sites)

	n.apps = apps.New(n.sites, n.submission.Load)
	n.sites.Runtime = n.apps
	n.access = access.New(n.sites, n.connections)

	n.doctor = doctor.New(r, n.cluster, n.certs, n.zones, n.backups, n.spam)
	n.doctor.Sites = n.sites.Server
	n.doctor.Sandbox = n.apps.Probe
	n.doctor.SignOn = n.sso.Findings
	n.doctor.CheckRoute = n.outbound.CheckRoute
	n.alerts = alerts.New(r, n.doctor, n.outbound, n.notifier)
	n.alerts.HostNames = n.cluster.WithHostNames
	n.directory.OnRename = n.alerts.FollowRename
	n.directory.Alerts = n.alerts

	n.mail = n.newMailService()
}

// configureRaft adds the peer transport and the handlers for other nodes' requests to the Raft
// configuration.
func (n *Node) configureRaft(c *raft.Config) error {
	c.Handlers = n.SQLHandlers()
	for _, f := range n.features {
		maps.Copy(c.Handlers, f.Peers)
	}
	for path, handler := range c.Handlers {
		if !cluster.IsRepairPath(path) {
			c.Handlers[path] = n.fromMinLevel(handler)
		}
	}

	c.Retain = n.backups.Retain
	return n.cluster.Configure(c)
}

// Close stops the log, then the state under it, and unlocks the data directory.
func (n *Node) Close() error {
	defer n.unlock()
	n.apps.Close()
	return n.Replica.Close()
}

// errNoLogins reports that the Raft log is ready but the authenticator does not exist yet.
var errNoLogins = errors.New("the node is starting: nobody can log in yet; try again in a moment")

// ready returns nil if the Raft log is ready and users can log in, and otherwise the reason.
func (n *Node) ready() error {
	if err := n.Raft.Ready(); err != nil {
		return err
	}
	if n.authenticator.Load() == nil {
		return errNoLogins
	}
	return nil
}

// halted reports whether this node's data must not be served, because it conflicts with the leader's.
func (n *Node) halted() bool { return n.Raft.Diverged() != nil }

// serving returns nil if clients should be sent to this node, and otherwise the reason.
func (n *Node) serving() error { return cmp.Or(n.Raft.Serving(), n.ready()) }

// answerCheck is like serving, for a request to /readyz. If the node serves, it also records the check,
// so that a shutdown knows that a balancer is watching.
func (n *Node) answerCheck(from netip.Addr) error {
	err := n.serving()
	if err == nil {
		n.balancer.NoteCheck(from)
	}
	return err
}
