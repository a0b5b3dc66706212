package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"

	"golang.org/x/net/netutil"

	"trivet/internal/base/footprint"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
	"trivet/web"
	pages "trivet/web/sites"
)

// sitePages implements [pages.Backend].
type sitePages struct{ administration }

func (n *Node) mountSites() error {
	backend := sitePages{administration{node: n, operations: n.operations()}}
	return errors.Join(pages.MountHandoff(n.shell, n.sites.Server), pages.Mount(n.shell, backend))
}

func (p sitePages) Deploy(
	ctx context.Context, by storage.Account, site, environment string, keepClosed bool, zip io.Reader,
) (json.RawMessage, error) {
	result, err := p.node.sites.Deploy(journal.WithActor(ctx, by.Address), site, environment, keepClosed, zip)
	if err != nil {
		return nil, err
	}
	return json.Marshal(control.WithLists(result))
}

// WithToken authenticates a token for a site. The returned account has only an Address, which names the
// actor for the journal.
func (p sitePages) WithToken(
	ctx context.Context, site, secret string,
) (context.Context, storage.Account, error) {
	ctx, err := p.node.sites.WithToken(ctx, site, secret)
	if err != nil {
		return nil, storage.Account{}, err
	}
	return ctx, storage.Account{Address: journal.Actor(ctx)}, nil
}

func (p sitePages) Catalogue(ctx context.Context) (*storage.SiteCatalogue, error) {
	return p.node.Store.Sites.Catalogue(ctx)
}

func (p sitePages) URL(host string) string { return p.node.sites.URL(host) }

// preferMail returns a copy of open whose SMTP and IMAP connections take priority over requests to
// sites.
func (n *Node) preferMail(open config.Listeners) config.Listeners {
	open = maps.Clone(open)
	for _, name := range []string{config.ListenSMTP, config.ListenSubmission,
		config.ListenSubmissions, config.ListenIMAP, config.ListenIMAPS,
		config.ListenPOP3, config.ListenPOP3S, config.ListenSieve} {
		if open[name] != nil {
			open[name] = n.sites.Server.Gate.Prefer(open[name])
		}
	}
	return open
}

// proxyServices returns the services of the forward proxy.
func (n *Node) proxyServices(open config.Listeners) (services []service) {
	for _, name := range []string{config.ListenProxy, config.ListenProxyTLS} {
		if open[name] == nil {
			continue
		}

		// netutil's connections have no CloseWrite, so they must not be the outermost.
		l := footprint.HTTPListener(netutil.LimitListener(guarded{open[name], n.guard}, web.MaxSiteConnections))
		if name == config.ListenProxyTLS {
			l = tls.NewListener(l, n.certs.Keyring.Server("http/1.1"))
		}

		server := n.sites.ForwardProxy()
		services = append(services,
			service{name, l, server.Serve, func(context.Context) error { return server.Close() }})
	}

	if services != nil {
		services = append(n.ownWebServices(open), services...)
	}
	return services
}

// ownWebServices returns the services by which the forward proxy's clients enter the web server.
func (n *Node) ownWebServices(open config.Listeners) (services []service) {
	n.webConns = map[string]*connQueue{}
	for name, serve := range map[string]func(net.Listener) error{
		config.ListenHTTP: n.web.Serve, config.ListenHTTPS: n.web.ServeTLS,
	} {
		if open[name] == nil {
			continue
		}

		n.webConns[name] = newConnQueue(open[name].Addr())
		stoppedWithWeb := func(context.Context) error { return nil }
		services = append(services, service{name + " of the proxy", n.webConns[name], serve, stoppedWithWeb})
	}
	return services
}

func (n *Node) acceptWeb(listener string, conn net.Conn) { n.webConns[listener].push(conn) }
