package node

import (
	"context"
	"crypto/tls"
	"net"
	"slices"

	"trivet/auth"
	"trivet/imap"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/mailconn"
	"trivet/internal/protocol/managesieve"
	"trivet/internal/protocol/pop3"
	"trivet/node/config"
	"trivet/storage"
)

// makeAccessServers creates the servers by which clients read mail and manage filters.
func (n *Node) makeAccessServers(authenticator *auth.Authenticator) {
	limits := n.Settings.IMAPLimits()
	n.imap.Store(imap.NewServer(imap.Config{
		Store:   n.Store,
		Auth:    authenticator,
		TLS:     n.certs.Keyring.Server(),
		Logger:  n.Log,
		Version: n.Version,
		Limits:  limits,
		Clock:   n.Now,
		Current: n.Raft.Ready,
		JMAP:    n.jmapURL,

		Imported: n.Store.Imported,

		AppendSize: n.maxMessageSize,
	}))

	cfg := mailconn.Config{
		Auth:    authenticator,
		Barrier: n.ReadBarrier,
		Memory:  n.Memory,
		TLS:     n.certs.Keyring.Server(),
		Logger:  n.Log,
		Limits: mailconn.Limits{Connections: limits.Connections,
			ConnectionsPerAddress: limits.ConnectionsPerAddress, AuthFailures: limits.AuthFailures},
	}

	n.pop3.Store(pop3.NewServer(n.Store, cfg))
	n.manageSieve.Store(managesieve.NewServer(n.Store.Sieve, cfg))
}

type accessServer interface {
	Serve(net.Listener) error
	Shutdown(context.Context) error
}

// accessServices pairs the servers of makeAccessServers with their listeners.
func (n *Node) accessServices(open config.Listeners) (services []service) {
	for name, server := range map[string]accessServer{
		config.ListenIMAP:  n.imap.Load(),
		config.ListenIMAPS: n.imap.Load(),
		config.ListenPOP3:  n.pop3.Load(),
		config.ListenPOP3S: n.pop3.Load(),
		config.ListenSieve: n.manageSieve.Load(),
	} {
		if open[name] == nil {
			continue
		}

		var l net.Listener = guarded{open[name], n.guard}
		if name == config.ListenIMAPS || name == config.ListenPOP3S {
			// The session performs the TLS handshake, with its own timeout.
			l = tls.NewListener(l, n.certs.Keyring.Server())
		}
		services = append(services, service{name, l, server.Serve, server.Shutdown})
	}
	return services
}

// sessionGauge returns a function that counts the sessions of a server, once that exists.
func sessionGauge[S interface {
	comparable
	Sessions() int
}](load func() S) func() float64 {
	return func() float64 {
		var none S
		if server := load(); server != none {
			return float64(server.Sessions())
		}
		return 0
	}
}

// jmapURL returns the JMAP session for an IMAP login, or "" if its credential would not work there.
func (n *Node) jmapURL(ctx context.Context, who auth.Identity) string {
	url, err := n.PageURL(jmap.SessionPath)
	if err != nil {
		return ""
	}

	if who.AppPassword != "" {
		account, err := n.Store.Credentials(ctx, who.Address)
		unscoped := func(p storage.AppPassword) bool { return p.Name == who.AppPassword && p.Scope == "" }
		if err != nil || !slices.ContainsFunc(account.AppPasswords, unscoped) {
			return ""
		}
	}
	return url
}
