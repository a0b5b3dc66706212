package publicdns

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// machine describes where a machine's own answers come from. Its files are read for each lookup.
type machine struct {
	resolvConf string // the file with the system's servers
	upstream   string // the file with those of systemd-resolved
	hosts      string // the file of static names
	port       string // of all servers
}

var thisMachine = machine{
	resolvConf: "/etc/resolv.conf",
	upstream:   "/run/systemd/resolve/resolv.conf",
	hosts:      "/etc/hosts",
	port:       "53",
}

// isStub reports whether systemd-resolved listens on an address.
func isStub(server string) bool { return server == "127.0.0.53" || server == "127.0.0.54" }

func (m *machine) usesStub() bool { return slices.ContainsFunc(nameServers(m.resolvConf), isStub) }

func (m *machine) upstreamServers() (servers []string) {
	for _, server := range slices.DeleteFunc(nameServers(m.upstream), isStub) {
		servers = append(servers, net.JoinHostPort(server, m.port))
	}
	return servers
}

func nameServers(file string) (servers []string) {
	for _, fields := range linesOf(file) {
		if fields[0] == "nameserver" {
			servers = append(servers, fields[1])
		}
	}
	return servers
}

// answersFor reports whether systemd-resolved makes up the answers about a name or an address.
func (m *machine) answersFor(subject string) bool {
	names, addresses := m.own()
	if ip, err := netip.ParseAddr(subject); err == nil {
		return slices.Contains(addresses, ip)
	}
	return hasName(names, subject)
}

// own returns the names and addresses of the machine itself, and those in its hosts file.
func (m *machine) own() (names []string, addresses []netip.Addr) {
	for _, fields := range linesOf(m.hosts) {
		if ip, err := netip.ParseAddr(fields[0]); err == nil {
			names, addresses = append(names, fields[1:]...), append(addresses, ip)
		}
	}

	if host, err := os.Hostname(); err == nil {
		label, _, _ := strings.Cut(host, ".")
		names = append(names, host, label, label+".local")
	}

	interfaces, _ := net.InterfaceAddrs() // without them, the node knows no address to ask about
	for _, i := range interfaces {
		if prefix, err := netip.ParsePrefix(i.String()); err == nil {
			addresses = append(addresses, prefix.Addr())
		}
	}
	return names, addresses
}

// linesOf returns the fields of each line that has at least two. A file that cannot be read has none.
func linesOf(file string) (lines [][]string) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil
	}

	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if fields := strings.Fields(line); len(fields) > 1 {
			lines = append(lines, fields)
		}
	}
	return lines
}

func hasName(names []string, name string) bool {
	name = strings.TrimSuffix(name, ".")
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(strings.TrimSuffix(n, "."), name) })
}

// isLiteral reports whether a host stands for its address without any DNS.
func isLiteral(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || strings.HasSuffix("."+strings.ToLower(strings.TrimSuffix(host, ".")), ".localhost")
}
