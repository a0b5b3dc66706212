package node

import (
	"context"
	"slices"

	"trivet/hosting"
	"trivet/internal/auth/oauth"
	"trivet/node/cluster"
	"trivet/web"
)

// oauthHost tells the OAuth pages the names of this installation.
type oauthHost struct{ node *Node }

// OpenIssuer returns the URL at which any program may ask for tokens, or "".
func (h oauthHost) OpenIssuer(ctx context.Context) string { return h.node.sso.OpenIssuer(ctx) }

// Names returns the host names of the nodes, the service, the webmail and the issuer.
func (h oauthHost) Names(ctx context.Context) ([]string, error) {
	hosts, err := h.node.cluster.Hosts(ctx)
	if err != nil {
		return nil, err
	}

	catalogue, err := h.node.Store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}

	issuer, err := h.node.sso.Issuer.URL(ctx)
	if err != nil {
		return nil, err
	}

	names := slices.Concat(cluster.HostNames(hosts), []string{oauth.ResourceHost(issuer)},
		h.node.Names().All(), hosting.List(catalogue, hosting.SettingWebmailNames))
	slices.Sort(names)
	return slices.Compact(names), nil
}

// HasName reports whether a host is among Names or has a certificate here. A site's name does not
// count, because the site's owner would be sent the tokens.
func (h oauthHost) HasName(ctx context.Context, host string) bool {
	names, _ := h.Names(ctx) // without them, fewer hosts pass
	return slices.Contains(names, host) ||
		host != "" && h.node.sites.OwnsName(ctx, host) && !h.node.sites.Server.IsSite(ctx, host)
}

// servicesOf returns the services of a hosted domain, for autoconfiguration.
func (n *Node) servicesOf(ctx context.Context, domain string) (web.Services, bool, error) {
	services, hosted, err := n.zones.Services(ctx, domain)
	services.OAuth = n.sso.OpenIssuer(ctx)
	return services, hosted, err
}
