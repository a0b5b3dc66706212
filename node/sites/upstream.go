package sites

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"trivet/egress"
	"trivet/hosting/proxy"
	"trivet/hosting/rules"
	"trivet/internal/base/permit"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/replica"
)

const dialTimeout = 5 * time.Second

// errItself refuses an upstream that is this node. Such a request would appear local, which allows
// /metrics and logins without TLS.
var errItself = fmt.Errorf("%w: it is this server itself", egress.ErrRefused)

var errSocket = fmt.Errorf("%w: only an administrator may name a Unix socket", egress.ErrRefused)

// upstreams decides where the proxies may connect.
type upstreams struct {
	*replica.Replica
	hosted func(ctx context.Context, host string) bool // reports whether host names a node or a site
}

// dialTrusted connects to anything but this server. It uses the system's resolver, which knows the
// names of containers and of /etc/hosts.
func (s upstreams) dialTrusted(ctx context.Context, network, address string) (net.Conn, error) {
	if err := s.Gate.CheckConnect(); err != nil {
		return nil, err
	}
	d := net.Dialer{Timeout: dialTimeout, Control: func(_, to string, _ syscall.RawConn) error {
		if target, err := netip.ParseAddrPort(to); err == nil && s.listensAt(target) {
			return errItself
		}
		return nil
	}}
	conn, err := d.DialContext(ctx, network, address)
	// The peer's address is the path that it has bound, whatever links have led there.
	if err == nil && network == "unix" && s.isControlSocket(conn.RemoteAddr().String()) {
		conn.Close()
		return nil, errItself
	}
	return conn, err
}

// isControlSocket reports whether a path may be the control socket of any node on this machine.
func (s upstreams) isControlSocket(path string) bool {
	return filepath.Base(path) == filepath.Base(s.Dir.Socket())
}

// dialUntrusted connects to public addresses, and to those of egress-allow.
func (s upstreams) dialUntrusted(
	ctx context.Context, network, address string,
) (conn net.Conn, err error) {
	if network == "unix" {
		return nil, errSocket
	}
	targets, err := s.Egress().Resolve(ctx, address)
	for _, target := range targets {
		if conn, err = s.dialTrusted(ctx, "tcp", target.String()); err == nil {
			break
		}
	}
	return conn, err
}

// listensAt reports whether an address reaches one of this node's listeners.
func (s upstreams) listensAt(target netip.AddrPort) bool {
	for _, l := range s.Listening() {
		if own, err := netip.ParseAddrPort(l.Addr().String()); err == nil && reaches(target, own) {
			return true
		}
	}
	return false
}

// reaches reports whether a connection to target may arrive at a listener of this machine.
func reaches(target, listener netip.AddrPort) bool {
	to := target.Addr().Unmap().WithZone("")
	return listener.Port() == target.Port() && (to == listener.Addr().Unmap() ||
		to.IsUnspecified() || listener.Addr().IsUnspecified() && isLocal(to))
}

func isLocal(a netip.Addr) bool {
	interfaces, _ := net.InterfaceAddrs() // on error, only loopback addresses are recognised
	return a.IsLoopback() || slices.ContainsFunc(interfaces, func(own net.Addr) bool {
		network, is := own.(*net.IPNet)
		return is && network.IP.Equal(a.AsSlice())
	})
}

// checkUpstreams rejects, at configuration time, upstreams that the dialers would refuse later.
func (s upstreams) checkUpstreams(ctx context.Context, list []*rules.Rule, trusted bool) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	for _, rule := range list {
		if err := s.checkRoot(rule.Root, trusted); err != nil {
			return control.Invalid("root "+rule.Root, "%w", err)
		}
		for _, u := range rule.Upstreams {
			if err := s.checkUpstream(ctx, u, trusted); errors.Is(err, egress.ErrRefused) {
				return control.Invalid("upstream "+u.String(), "%w", err)
			}
		}
	}
	return nil
}

// deniedPaths warns of the sockets and roots that this node's user may not use.
func deniedPaths(list []*rules.Rule) (warnings []string) {
	warn := func(path string, need permit.Access) {
		if err := permit.Check(path, need); err != nil && !slices.Contains(warnings, err.Error()) {
			warnings = append(warnings, err.Error())
		}
	}

	for _, rule := range list {
		for _, u := range rule.Upstreams {
			if network, address := proxy.Address(u); network == "unix" {
				warn(address, permit.Write)
			}
		}
		if rule.Root != "" {
			warn(rule.Root, permit.Search)
		}
	}
	return warnings
}

func (s upstreams) checkUpstream(ctx context.Context, u *url.URL, trusted bool) error {
	network, address := proxy.Address(u)
	switch {
	case network == "tcp":
	case !trusted:
		return errSocket
	case s.isControlSocket(address):
		return errItself
	default:
		return nil
	}
	host, port, _ := net.SplitHostPort(address)
	found, _ := s.Resolver.LookupNetIP(ctx, "ip", host) // ignore errors: the name may resolve later
	if s.hosted(ctx, host) {
		found = append(found, netip.IPv4Unspecified())
	}
	for _, a := range found {
		target, _ := netip.ParseAddrPort(net.JoinHostPort(a.String(), port))
		if s.listensAt(target) {
			return errItself
		}
	}
	if trusted {
		return nil
	}
	_, err := s.Egress().Resolve(ctx, address)
	return err
}

// checkRoot validates a document root, whose files become public.
func (s upstreams) checkRoot(root string, trusted bool) error {
	if root == "" {
		return nil
	}
	if !trusted {
		return errors.New("only an administrator may set up FastCGI or serve a folder")
	}
	written := root
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		return fmt.Errorf("%w; every node must be able to read it", permit.Explain(err, written, permit.Search))
	}
	data, err := filepath.Abs(string(s.Dir))
	if err == nil {
		data, err = filepath.EvalSymlinks(data)
	}
	if root == "/" || datadir.Within(root, data) || datadir.Within(data, root) {
		return errors.New("this root would publish the data directory")
	}
	return err
}
