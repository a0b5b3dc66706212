package hosting

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"trivet/egress"
	"trivet/internal/auth/clients"
	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// Names of the web server's settings. Lists are comma-separated.
const (
	SettingWebmailNames   = "webmail-names"
	SettingTrustedProxies = "trusted-proxies"
	// SettingLoginNames lists the names under wildcards, or whole wildcards, that get login tickets.
	SettingLoginNames = "login-names"
	// SettingHadSites is set once a site has existed. It keeps the webmail off a removed site's
	// host name, where the site's service worker may still run.
	SettingHadSites = "had-sites"
)

// table maps host names to environments for one version of the site catalogue.
type table struct {
	catalogue *storage.SiteCatalogue
	hosts     map[string]*environment
	releases  map[releaseKey]*release
	webmail   []string
	proxies   egress.Networks
	mark      string // in the CDN-Loop field of what this cluster sends to upstreams (RFC 8586)
}

// table returns the current table, or the last one while the state cannot be read.
func (s *Server) table(ctx context.Context) *table {
	catalogue, err := s.cfg.Store.Sites.Catalogue(ctx)
	if t := s.current.Load(); err != nil || t.catalogue == catalogue {
		return t
	}
	s.rebuilding.Lock()
	defer s.rebuilding.Unlock()
	catalogue, err = s.cfg.Store.Sites.Catalogue(ctx) // reread: it may have changed meanwhile
	if old := s.current.Load(); err == nil && old.catalogue != catalogue {
		s.current.Store(s.newTable(catalogue, old))
	}
	return s.current.Load()
}

func (s *Server) newTable(c *storage.SiteCatalogue, old *table) *table {
	t := &table{catalogue: c, hosts: map[string]*environment{}, releases: map[releaseKey]*release{},
		webmail: List(c, SettingWebmailNames)}
	_ = t.proxies.Set(c.Settings[SettingTrustedProxies]) // it was checked when it was set
	for _, site := range c.Sites {
		t.mark = fmt.Sprintf("trivet-%x-%x", site.ID, site.Created.UnixMilli())
		for _, stored := range site.Environments {
			e := &environment{server: s, table: t, site: site, SiteEnvironment: stored,
				log: s.cfg.Node.LogOf(site.ID)}
			e.adoptReleases(old)
			for _, host := range stored.Hosts {
				t.hosts[host] = e
			}
		}
	}
	return t
}

// List returns a setting as a list.
func List(c *storage.SiteCatalogue, setting string) []string {
	return strings.FieldsFunc(c.Settings[setting], func(r rune) bool { return r == ',' })
}

// Reserved reports whether a host name is reserved for mail services, independently of node names.
func Reserved(c *storage.SiteCatalogue, host string) bool {
	label, domain, dotted := strings.Cut(host, ".")
	_, notAddress := netip.ParseAddr(host)
	return !dotted || notAddress == nil || slices.Contains(List(c, SettingWebmailNames), host) ||
		slices.Contains(c.Domains, domain) &&
			slices.Contains([]string{"mail", "mta-sts", "autoconfig", "autodiscover"}, label)
}

func hostName(authority string) string {
	return strings.ToLower(strings.TrimSuffix((&url.URL{Host: authority}).Hostname(), "."))
}

// IsSite reports whether a host name belongs to a site.
func (s *Server) IsSite(ctx context.Context, name string) bool {
	return s.find(s.table(ctx), hostName(name)) != nil
}

// The paths by which clients find their accounts, starting from the domain of an address.
var (
	mailDiscovery = lazyregexp.New(`(?i)^/(\.well-known/autoconfig/|autodiscover/|` +
		`mail/config-v1\.1\.xml$|apple\.mobileconfig$)`)
	serviceDiscovery = lazyregexp.New(`^/\.well-known/(caldav|carddav|jmap)/?$`)
)

// Route returns the handler for a site's request. For any other request it returns nil and reports
// whether the webmail's pages may be served.
// Health checks and SQL over HTTP also answer under names that do not show the webmail.
func (s *Server) Route(r *http.Request) (site http.Handler, pages bool) {
	t, host := s.table(r.Context()), hostName(r.Host)
	if t.mark != "" && strings.Contains(strings.Join(r.Header["Cdn-Loop"], ","), t.mark) {
		return http.HandlerFunc(refuseLoop), false
	}
	e := s.find(t, host)
	if _, bare := slices.BinarySearch(t.catalogue.Domains, host); bare {
		switch {
		case mailDiscovery.MatchString(r.URL.Path):
			return nil, false
		case serviceDiscovery.MatchString(r.URL.Path) && (e != nil || !s.showsPages(t, r, host)):
			to := s.webmailOrigin(t, r) + strings.TrimSuffix(r.URL.Path, "/")
			return http.RedirectHandler(to, http.StatusTemporaryRedirect), false
		}
	}
	if e != nil {
		return e, false
	}
	return nil, s.showsPages(t, r, host)
}

func refuseLoop(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, "the upstream is this server itself", http.StatusLoopDetected)
}

// showsPages reports whether the webmail is served at host. Until a site or a list of webmail names
// exists, every name qualifies, since the installation's names are unknown. Requests through a
// front proxy qualify too, because the proxy has its own host table.
func (s *Server) showsPages(t *table, r *http.Request, host string) bool {
	peer := clients.Peer(r)
	anyName := len(t.hosts)+len(t.webmail) == 0 && t.catalogue.Settings[SettingHadSites] == ""
	return anyName || Reserved(t.catalogue, host) ||
		clients.Relayed(r) && !egress.IsPublic(peer) || t.proxies.Contains(peer) ||
		s.cfg.Node.OwnsName(r.Context(), host)
}
