package replica

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strconv"

	"trivet/hosting"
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
	host := r.LinkHost()
	if host == "" {
		return "", errNoPages
	}
	return "https://" + host + path, nil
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
