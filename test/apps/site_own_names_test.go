package apps

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// The addresses in TestSiteForwardProxyReachesOwnNames. The node and its clients take the first two for public.
const (
	ownPublic     = harness.EnclaveHost
	outsideClient = "203.0.113.50"
	ownPrivate    = "10.9.0.1"
	officeClient  = "10.9.0.50"
	otherMachine  = "10.9.0.60"
)

func TestSiteForwardProxyReachesOwnNames(t *testing.T) {
	t.Parallel()
	harness.Enclave(t, 0, func(network *harness.Network) {
		for _, address := range []string{outsideClient, ownPrivate, officeClient, otherMachine} {
			network.Must("addr add " + address + "/32 dev eth0")
		}
		zone := harness.NewZoneAt(t, ownPublic+":53")
		t.Run("everywhere", func(t *testing.T) { testOwnNames(t, zone) })

		for name, c := range map[string]struct {
			bound, resolved string
			office, outside bool // whether that client gets through
		}{
			"public":    {bound: ownPublic, resolved: ownPublic, office: true, outside: true},
			"private":   {bound: ownPrivate, resolved: ownPrivate, office: true},
			"loopback":  {bound: "127.0.0.1", resolved: "127.0.0.1"},
			"elsewhere": {bound: ownPrivate, resolved: otherMachine},
		} {
			t.Run(name, func(t *testing.T) {
				zone.Set(t, harness.SiteHost+". A "+c.resolved)
				n := newProxyingNode(t, c.bound)
				harness.SiteDeploy(n, harness.SiteFiles{"index.html": "home"})
				for client, want := range map[string]bool{officeClient: c.office, outsideClient: c.outside} {
					for _, user := range []string{"admin", "ann"} {
						if a, err := proxyClient(n, client, user).Try("GET", "/", ""); (a.Text == "home") != want {
							t.Errorf("%s at %s gets %q, %v; want to get through: %t", user, client, a.Text, err, want)
						}
					}
				}
			})
		}
	})
}

func testOwnNames(t *testing.T, zone *harness.Zone) {
	zone.Set(t, harness.SiteHost+". A "+ownPublic, "mail."+domain+". A "+ownPublic, "foreign.example. A "+ownPublic)
	n, upstream := newProxyingNode(t, "0.0.0.0"), harness.NewSiteUpstream(t, "a")
	siteRules(n, `rule = [{path = "/office/*", networks = [%q]}, {path = "/server/*", networks = ["127.0.0.0/8", %q]},
		{proxy = [%q]}]`, officeClient, ownPublic, upstream.URL)

	for _, user := range []string{"admin", "ann"} {
		office, outside := proxyClient(n, officeClient, user), proxyClient(n, outsideClient, user)
		office.Post("/office/", "whole").Is(200, "whole", "X-Forwarded-For: "+officeClient)
		outside.Get("/").Is(200, "X-Forwarded-For: "+outsideClient)
		outside.Get("/office/", "X-Forwarded-For: "+officeClient).Is(403)
		outside.Get(harness.SiteWebmail + "/metrics").Is(403)
		outside.Get("http://mail." + domain + "/metrics").Is(403)

		for _, v := range []harness.SiteVisitor{office, outside} {
			v.Get("/server/").Is(403)
			v.Get(harness.SiteWebmail+"/login").Is(200, "Log in")
			v.Get("http://"+harness.SiteHost+"/a").Is(308).Has("Location", harness.SiteURL+"/a")
			v.Post("http://mail."+domain+"/login", "").Is(403, "needs https")
			for _, other := range []string{"foreign.example", ownPublic, "mail." + domain + ":3129"} {
				v.Get("http://"+other+"/healthz").Is(403, "destination not allowed")
			}
		}
	}

	rules := harness.SiteFiles{"rules": fmt.Sprintf("rule = [{hosts = [%q], deny = true}]", harness.SiteHost)}.Folder(t)
	n.Command("", "proxy", "on", "--rules", rules+"/rules")
	ann := proxyClient(n, officeClient, "ann")
	ann.Get("http://"+harness.SiteHost).Is(403, "rule 1")
	if _, err := ann.Try("GET", "/", ""); err == nil || !strings.Contains(err.Error(), "Forbidden") {
		t.Errorf("a tunnel to a blocked name: %v", err)
	}
}

// newProxyingNode starts a node whose web server has the standard ports of an address.
func newProxyingNode(t *testing.T, address string) *harness.Node {
	n := &harness.Node{T: t, Data: t.TempDir(), Flags: []string{"--resolver", ownPublic}, Listen: harness.UsualListeners(t)}
	n.Listen["http"], n.Listen["https"] = address+":80", address+":443"
	n.Listen["proxy-tls"] = ownPublic + ":3129"
	n.Command(password, "setup", "admin@"+domain, "--password-stdin", "--hostname", "mail."+domain, "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)

	n.Command("", "site", "add", "club", "--host", harness.SiteHost)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	n.Command("", "proxy", "on")
	return n
}

// proxyClient is a user of the forward proxy at an address.
func proxyClient(n *harness.Node, address, user string) harness.SiteVisitor {
	proxy := &url.URL{Scheme: "https", Host: n.At("proxy-tls"), User: url.UserPassword(user+"@"+domain, password)}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	v := harness.NewSiteVisitor(n)
	v.Transport = &http.Transport{Proxy: http.ProxyURL(proxy), DisableKeepAlives: true, ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext:     dialer.DialContext}
	return v
}
