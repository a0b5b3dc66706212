package node

import (
	"context"
	"slices"
	"time"

	"trivet/auth"
	"trivet/docs"
	"trivet/node/certs"
	"trivet/node/config"
	"trivet/smtp"
	"trivet/web"
	"trivet/web/sql"
)

// webServices returns the services of HTTP, which start before the node is ready, so that its status can be
// seen. It creates the web server and the SQL API, and mounts the pages.
func (n *Node) webServices(open config.Listeners) (services []service, err error) {
	n.sqlAPI = sql.New(n.Store, n.authenticator.Load, n.Raft.Ready)
	n.sqlAPI.SetConnections(n.connections)

	webServer, err := web.NewServer(web.Config{
		Logger:     n.Log,
		Ready:      n.ready,
		Serving:    n.answerCheck,
		Heartbeat:  time.Duration(n.Settings.Heartbeat),
		Halted:     func() bool { return n.halted() || n.HasOldState() },
		Applied:    func() uint64 { return n.Raft.Status().Applied },
		HostNames:  n.cluster.WithHostNames,
		Single:     n.Raft.Single,
		Leads:      func() bool { _, leads := n.Raft.Term(); return leads },
		Room:       n.Room,
		Collectors: slices.Concat(n.metrics.Collectors, n.gauges()),
		TLS:        n.certs.Keyring.Server("h2", "http/1.1", certs.ProtocolALPN),
		Challenge:  n.certs.ACME.AnswerHTTP,
		Directory:  n.servicesOf,
		Hosts:      n.sites.Server,
		Forwarded:  n.sites.Server.Forwarded,
		Clients:    n.sites.Server.Clients(),
		Store:      n.Store,
		Now:        n.Now,
		Host:       n.LinkHost,
		Names:      n.Replica,
		Manual:     docs.Manual,
		Handlers:   n.httpHandlers(),
		Frequent:   sql.StatementPaths(),

		Connections: n.connections,
	})
	if err != nil {
		return nil, err
	}

	n.web, n.shell = webServer, webServer.Shell()
	if err := n.mountPages(); err != nil {
		return nil, err
	}

	stop := func(ctx context.Context) error {
		n.jmapPush.EndStreams()
		n.sqlAPI.EndFollowing()
		return webServer.Shutdown(ctx)
	}

	if l := open[config.ListenHTTP]; l != nil {
		services = append(services, service{config.ListenHTTP, l, webServer.Serve, stop})
	}
	if l := open[config.ListenHTTPS]; l != nil {
		services = append(services, service{config.ListenHTTPS, l, webServer.ServeTLS, stop})
	}
	return services, nil
}

// mailServices returns the services that need the state: the mail protocols, SQL and the proxy. It
// creates their servers and the authenticator, which enables logins on the web too.
func (n *Node) mailServices(open config.Listeners) ([]service, error) {
	key, err := n.cluster.ReadSharedLoginKey(context.Background())
	if err != nil {
		return nil, err
	}

	authenticator := auth.NewAuthenticator(n.Store, auth.Config{
		Secret:   key,
		Now:      n.Now,
		Throttle: n.Settings.Throttle(),
		Observe:  n.metrics.Login,
		Guard:    n.guard,
		History:  n.Store,
		Attempts: n.journal.NoteLogin,

		Federation:  n.sso,
		Issuer:      n.sso,
		Connections: n.connections,

		Imported: n.Store.ImportedPasswords,
		Policy: func() auth.Policy {
			s := n.Effective()
			return auth.Policy{LoginDomain: string(s.LoginDomain), HideSCRAM: bool(s.HideSCRAM), CRAMNetworks: s.CRAMNetworks}
		},
	})

	n.makeAccessServers(authenticator)
	incoming := n.smtpConfig()
	incoming.Verification = n.reports.Verification()
	incoming.Verification.Outage = n.spam.Outage()
	incoming.CollectReport = n.collectReport
	incoming.Judge = n.spam.Filter
	incoming.Secondary = n.outbound.Secondary
	incoming.AskShared = n.outbound.AskShared
	incoming.Closed = n.Store.Corrections.Closed
	incoming.Gateways = n.Store.Gateways
	incoming.GatewayDetails = n.outbound.GatewayDetails()
	incoming.EndRetries = n.Store.EndRetries
	smtpServer := smtp.New(incoming)
	submission := n.submissionServer(authenticator)
	n.submission.Store(submission)
	n.shell.SetAuth(authenticator)
	n.authenticator.Store(authenticator) // last: the node is ready now
	open = n.preferMail(open)

	services := append(n.submissionServices(open, submission),
		n.sqlServices(open, authenticator)...)
	services = append(services, n.proxyServices(open)...)
	services = append(services, n.accessServices(open)...)
	if l := open[config.ListenSMTP]; l != nil {
		split := n.splitDevices(l)
		services = append(services,
			service{config.ListenSMTP, split, smtpServer.Serve, smtpServer.Shutdown},
			service{"smtp of devices", split.devices, submission.Serve, submission.Shutdown})
	}
	return services, nil
}
