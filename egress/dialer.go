package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

// ErrRefused is wrapped by the error for a destination that users may not reach. Retrying does not
// help.
var ErrRefused = errors.New("destination not allowed")

const (
	connectTimeout = 5 * time.Second // for each address
	maxAddresses   = 8
	maxRedirects   = 5
)

// Resolver finds the addresses of a name, as [net.Resolver] does.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Dialer connects to public addresses. The zero value uses the system's resolver.
type Dialer struct {
	Resolver Resolver
	Allow    Networks                           // allowed even if private or the cluster's own
	Own      func(context.Context) []netip.Addr // the cluster's addresses; may be nil
	Ports    []uint16                           // the privileged ports that are allowed; nil: 80 and 443
	Check    func() error                       // may forbid all connections for now; may be nil
}

// DialContext connects to HOST:PORT by TCP.
func (d *Dialer) DialContext(ctx context.Context, _, address string) (conn net.Conn, err error) {
	if d.Check != nil {
		if err := d.Check(); err != nil {
			return nil, err
		}
	}
	targets, err := d.Resolve(ctx, address)
	dialer := net.Dialer{Timeout: connectTimeout}
	for _, target := range targets {
		if conn, err = dialer.DialContext(ctx, "tcp", target.String()); err == nil {
			break
		}
	}
	return conn, err
}

// Resolve returns the permitted addresses of HOST:PORT without connecting. It fails if there are
// none.
func (d *Dialer) Resolve(ctx context.Context, address string) ([]netip.AddrPort, error) {
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil || port < 1024 && !slices.Contains(d.ports(), uint16(port)) {
		allowed := ""
		for _, p := range d.ports() {
			allowed += fmt.Sprint(p, ", ")
		}
		return nil, fmt.Errorf("%w: port %s; use %sor 1024 and above", ErrRefused, service, allowed)
	}
	found, err := d.resolver().LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	var own []netip.Addr
	if d.Own != nil {
		for _, a := range d.Own(ctx) {
			own = append(own, a.Unmap().WithZone("")) // resolvers give IPv4 in either form
		}
	}
	var targets []netip.AddrPort
	for _, a := range found {
		a = a.Unmap().WithZone("")
		if d.Allow.Contains(a) || IsPublic(a) && !slices.Contains(own, a) {
			targets = append(targets, netip.AddrPortFrom(a, uint16(port)))
		}
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("%w: %s is private or part of this cluster; "+
			"an operator can add its network to egress-allow", ErrRefused, host)
	}
	return targets[:min(len(targets), maxAddresses)], nil
}

// ports returns the allowed ports below 1024. They exclude those of other protocols, such as SMTP.
func (d *Dialer) ports() []uint16 {
	if d.Ports == nil {
		return []uint16{80, 443}
	}
	return d.Ports
}

func (d *Dialer) resolver() Resolver {
	if d.Resolver == nil {
		return net.DefaultResolver
	}
	return d.Resolver
}

// Client returns a new HTTP client with its own pool of connections. It ignores the proxies of the
// environment, keeps no cookies, and follows at most five redirects.
func (d *Dialer) Client() *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			DialContext:            d.DialContext,
			ForceAttemptHTTP2:      true,
			TLSHandshakeTimeout:    10 * time.Second,
			ResponseHeaderTimeout:  30 * time.Second,
			IdleConnTimeout:        time.Minute,
			MaxIdleConns:           64,
			MaxResponseHeaderBytes: 64 << 10,
		},
		CheckRedirect: checkRedirect,
	}
}

func checkRedirect(next *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return fmt.Errorf("more than %d redirects", maxRedirects)
	}
	next.Header.Del("Referer") // the URL of a webhook or calendar is often a secret
	return nil
}
