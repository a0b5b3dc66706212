package doctor

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/auth/oauth"
	"trivet/node/cluster"
	"trivet/node/health"
	"trivet/storage"
	"trivet/web"
)

// oauth checks that mail programs and assistants can reach the issuer, which they do every hour.
func (d *checkup) oauth(ctx context.Context) []health.Finding {
	clients, err := d.node.Store.Identities.Clients(ctx)
	mail := slices.ContainsFunc(clients, func(c storage.OAuthClient) bool { return c.Public && c.Mail })
	assistants := slices.ContainsFunc(clients, func(c storage.OAuthClient) bool { return c.Name == oauth.AssistantClient })
	if err == nil && !mail && !assistants {
		return nil
	}
	var finding health.Finding
	if err == nil {
		finding, err = d.oauthIssuer(ctx)
	}
	if err != nil {
		finding = health.Finding{Status: health.Warn, Found: web.Verbatim(err.Error())}
	}

	finding.Check = health.Say("oauth")
	if assistants && !mail { // the usual advice would also admit mail programs
		finding.Check = health.Say("assistants")
		if finding.Status != health.OK {
			finding.Advice = health.Say("assistants-advice")
		}
	}
	return []health.Finding{finding}
}

func (d *checkup) oauthIssuer(ctx context.Context) (none health.Finding, err error) {
	self, err := issuer.New(d.node.Store, d.node.Now).URL(ctx)
	if err != nil {
		return none, err
	}
	u, err := url.Parse(self)
	if err != nil {
		return none, err
	}
	hosts, err := d.node.cluster.Hosts(ctx)
	f := health.Finding{Status: health.Warn}
	switch names := cluster.HostNames(hosts); {
	case auth.LoopbackHost(u):
		f.Found = health.Say("oauth-loopback", self)
		f.Advice = health.Say("oauth-loopback-advice")
	case len(names) > 1 && slices.Contains(names, u.Hostname()) && u.Hostname() != d.node.ServiceName():
		f.Found = health.Say("oauth-one-node", self)
		f.Advice = health.Say("oauth-one-node-advice")
	case !d.servesPages(ctx, u):
		f.Found = health.Say("oauth-no-pages", self)
		f.Advice = health.Say("oauth-no-pages-advice", u.Hostname())
	default:
		f = health.Finding{Status: health.OK, Found: health.Say("oauth-at", self)}
	}
	return f, err
}

func (d *checkup) servesPages(ctx context.Context, u *url.URL) bool {
	if d.node.Sites == nil {
		return true
	}
	_, pages := d.node.Sites.Route((&http.Request{Host: u.Host, URL: u}).WithContext(ctx))
	return pages
}
