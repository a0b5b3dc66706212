package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"
)

// The names of listeners.
const (
	ListenSMTP = "smtp"

	ListenSubmission  = "submission"
	ListenSubmissions = "submissions"

	ListenIMAP    = "imap"
	ListenIMAPS   = "imaps"
	ListenPOP3    = "pop3"
	ListenPOP3S   = "pop3s"
	ListenSieve   = "sieve"
	ListenHTTP    = "http"
	ListenHTTPS   = "https"
	ListenSQL     = "sql"
	ListenCluster = "cluster"

	ListenProxy    = "proxy"
	ListenProxyTLS = "proxy-tls"
)

// ListenNames lists the listener names that --listen accepts.
var ListenNames = [...]string{ListenSMTP, ListenSubmission, ListenSubmissions, ListenIMAP,
	ListenIMAPS, ListenHTTP, ListenHTTPS, ListenSQL, ListenCluster, ListenProxy, ListenProxyTLS,
	ListenPOP3, ListenPOP3S, ListenSieve}

// ListenMap is the value of --listen: addresses by listener name. Only the listed listeners are
// opened.
type ListenMap map[string]string

// Set implements pflag.Value: name=ADDR,name=ADDR, replacing what was there.
func (m *ListenMap) Set(text string) error {
	parsed := ListenMap{}
	for item := range strings.SplitSeq(text, ",") {
		if item == "" {
			continue
		}
		name, address, ok := strings.Cut(item, "=")
		if !ok {
			return fmt.Errorf("%q is not name=ADDR", item)
		}
		if err := parsed.add(name, address); err != nil {
			return err
		}
	}
	*m = parsed
	return nil
}

func (m ListenMap) add(name, address string) error {
	if !slices.Contains(ListenNames[:], name) {
		return fmt.Errorf("unknown listener %q; the names are %s", name,
			strings.Join(ListenNames[:], ", "))
	}
	if _, twice := m[name]; twice {
		return fmt.Errorf("listener %q is given twice", name)
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		return fmt.Errorf("listener %s: %q is not HOST:PORT, [IPv6]:PORT or :PORT", name, address)
	}
	m[name] = address
	return nil
}

// String implements pflag.Value.
func (m ListenMap) String() string {
	var items []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		items = append(items, name+"="+m[name])
	}
	return strings.Join(items, ",")
}

// Type implements pflag.Value.
func (*ListenMap) Type() string { return "name=ADDR,..." }

// Listeners maps names to open listeners.
type Listeners map[string]net.Listener

// Open opens all listeners of m, or none if one fails. With fallback, a port in use is replaced by
// a free one.
func (m ListenMap) Open(fallback bool) (Listeners, error) {
	opened := Listeners{}
	for _, name := range ListenNames {
		address, wanted := m[name]
		if !wanted {
			continue
		}
		l, err := net.Listen("tcp", address)
		if err != nil && fallback && errors.Is(err, syscall.EADDRINUSE) {
			host, _, _ := net.SplitHostPort(address) // add has checked it
			l, err = net.Listen("tcp", net.JoinHostPort(host, "0"))
		}
		if err != nil {
			opened.Close()
			return nil, fmt.Errorf("open %s on %s: %w%s", name, address, err, listenHint(name, address, err))
		}
		opened[name] = l
	}
	return opened, nil
}

// Adopt matches inherited listeners to the addresses in m and closes those that match none. rest
// holds the listeners that still have to be opened.
func (m ListenMap) Adopt(inherited []net.Listener) (adopted Listeners, rest ListenMap) {
	adopted, rest = Listeners{}, maps.Clone(m)
	for _, l := range inherited {
		i := slices.IndexFunc(ListenNames[:], func(name string) bool { return isAt(l, rest[name]) })
		if i < 0 {
			l.Close()
			continue
		}
		adopted[ListenNames[i]] = l
		delete(rest, ListenNames[i])
	}
	return adopted, rest
}

func isAt(l net.Listener, address string) bool {
	has, isTCP := l.Addr().(*net.TCPAddr)
	wanted, err := net.ResolveTCPAddr("tcp", address)
	if !isTCP || err != nil || has.Port != wanted.Port {
		return false
	}
	if wanted.IP == nil || wanted.IP.IsUnspecified() {
		return has.IP.IsUnspecified()
	}
	return has.IP.Equal(wanted.IP)
}

func listenHint(name, address string, err error) string {
	switch {
	case errors.Is(err, syscall.EACCES):
		return "; ports below 1024 need root or CAP_NET_BIND_SERVICE: choose another with " +
			"--listen " + name + "=:PORT"
	case errors.Is(err, syscall.EADDRINUSE) && strings.HasSuffix(address, ":25"):
		return "; another program has it, and mail arrives only on this port: stop or remove the other " +
			"mail server, which 'trivet doctor' names"
	case errors.Is(err, syscall.EADDRINUSE):
		return "; another program has it: choose another with --listen " + name +
			"=HOST:PORT, or port 0 for a free one"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return "; this machine has no such address: 'ip address' lists its addresses, --listen " +
			name + "=:PORT listens on all of them"
	}
	return ""
}

// Close closes all listeners.
func (ls Listeners) Close() {
	for _, l := range ls {
		l.Close()
	}
}

// Addresses returns the bound address of each listener.
func (ls Listeners) Addresses() map[string]string {
	addresses := make(map[string]string, len(ls))
	for name, l := range ls {
		addresses[name] = l.Addr().String()
	}
	return addresses
}
