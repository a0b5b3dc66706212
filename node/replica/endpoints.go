package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"trivet/hosting"
	"trivet/internal/node/demodns"
	"trivet/node/config"
	"trivet/web"
	pages "trivet/web/release"
)

// Links returns the signer of links. Its key is shared by all nodes and is generated on first use.
func (r *Replica) Links(ctx context.Context) (pages.Links, error) {
	key, err := SharedSecret(ctx, r.Store, settingLinkKey)
	return pages.NewLinks(key), err
}

// errNoPages reports that no link can be built because nothing serves HTTPS.
var errNoPages = errors.New("there is no listener for https and no trusted proxy, so nobody can be given a link")

// PageURL returns the public URL of a path.
func (r *Replica) PageURL(path string) (string, error) {
	if host := r.demoHost(); host != "" {
		return "http://" + host + path, nil
	}

	host := r.LinkHost()
	if host == "" {
		return "", errNoPages
	}
	return "https://" + host + path, nil
}

// demoHost returns the address on loopback of a demo's pages, or "". No browser finds the demo by its
// name, or trusts its certificate.
func (r *Replica) demoHost() string {
	l := r.Listeners[config.ListenHTTP]
	if l == nil || r.Settings.Resolver != demodns.Setting || !strings.HasSuffix(r.PublicName(), "."+config.DemoDomain) {
		return ""
	}

	switch address, _ := netip.ParseAddrPort(l.Addr().String()); {
	case address.Addr().IsLoopback():
		return address.String()
	case address.Addr().IsUnspecified():
		return fmt.Sprint("localhost:", address.Port())
	}
	return ""
}

// settingLinkKey holds the secret that signs links.
const settingLinkKey = "spam.link-key"

// Ports returns the ports of this node's listeners for mail and DAV clients.
func (r *Replica) Ports() web.Services {
	https := r.port(config.ListenHTTPS)
	if r.ProxyServesHTTPS() {
		https = defaultHTTPS
	}

	return web.Services{
		IMAPS:       r.port(config.ListenIMAPS),
		IMAP:        r.port(config.ListenIMAP),
		Submissions: r.port(config.ListenSubmissions),
		Submission:  r.port(config.ListenSubmission),
		POP3S:       r.port(config.ListenPOP3S),
		POP3:        r.port(config.ListenPOP3),
		Sieve:       r.port(config.ListenSieve),
		DAV:         https,
	}
}

// port returns the port of a listener, or 0 if it is not configured.
func (r *Replica) port(name string) int {
	address := r.Settings.Listen[name]
	if l := r.Listeners[name]; l != nil {
		address = l.Addr().String()
	}
	_, text, err := net.SplitHostPort(address)
	if err != nil || !slices.Contains(config.ListenNames[:], name) {
		return 0
	}
	port, _ := strconv.Atoi(text) // add has checked it
	return port
}

// WebHost returns a function that yields the public name, with its port unless that is 443, for
// HTTPS URLs. It returns nil if there is no HTTPS listener.
func (r *Replica) WebHost() func() string {
	port := r.port(config.ListenHTTPS)
	if port == 0 {
		return nil
	}
	return func() string {
		if port == defaultHTTPS {
			return r.PublicName()
		}
		return net.JoinHostPort(r.PublicName(), strconv.Itoa(port))
	}
}

// ProxyServesHTTPS reports whether the node leaves HTTPS to a trusted proxy, on the standard port.
func (r *Replica) ProxyServesHTTPS() bool {
	if r.Settings.Listen[config.ListenHTTPS] != "" || r.Settings.Listen[config.ListenHTTP] == "" {
		return false
	}

	catalogue, err := r.Store.Sites.Catalogue(context.Background())
	return err == nil && catalogue.Settings[hosting.SettingTrustedProxies] != ""
}

// LinkHost returns the host of HTTPS links to the node or its proxy, or "" if neither serves HTTPS.
func (r *Replica) LinkHost() string {
	if own := r.WebHost(); own != nil {
		return own()
	}
	if r.ProxyServesHTTPS() {
		return r.PublicName()
	}
	return ""
}

// defaultHTTPS is the port that an https URL omits.
const defaultHTTPS = 443

// Hostname returns the configured host name, else the machine's, else "localhost".
func (r *Replica) Hostname() string {
	if r.Settings.Hostname != "" {
		return string(r.Settings.Hostname)
	}
	if name, err := os.Hostname(); err == nil {
		return name
	}
	return "localhost"
}
