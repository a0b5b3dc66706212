package dns

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/miekg/dns"
)

// Off is the value for [ParseServers] that disables DNS lookups.
const Off = "off"

// systemFile lists the operating system's DNS servers.
const systemFile = "/etc/resolv.conf"

// maxServers is the number of system servers used, as in resolv.conf(5).
const maxServers = 3

// ParseServers parses the resolver setting: an IP address with an optional port, [Off], or "" for
// the system's servers.
func ParseServers(setting string) ([]string, error) {
	switch setting {
	case "":
		return systemServers(systemFile)
	case Off:
		return nil, nil
	}
	if addr, err := netip.ParseAddr(strings.Trim(setting, "[]")); err == nil {
		return []string{netip.AddrPortFrom(addr, 53).String()}, nil
	}
	addrPort, err := netip.ParseAddrPort(setting)
	if err != nil || addrPort.Port() == 0 {
		return nil, fmt.Errorf("%q is not a valid DNS server address: write IP, IP:PORT or %s", setting, Off)
	}
	return []string{addrPort.String()}, nil
}

// systemServers returns the servers in a resolv.conf file. A missing file means localhost, as in
// resolv.conf(5).
func systemServers(path string) ([]string, error) {
	config, err := dns.ClientConfigFromFile(path)
	if os.IsNotExist(err) {
		return []string{"127.0.0.1:53"}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the DNS servers of the system: %w", err)
	}
	var servers []string
	for _, s := range config.Servers[:min(len(config.Servers), maxServers)] {
		servers = append(servers, net.JoinHostPort(s, config.Port))
	}
	return servers, nil
}
