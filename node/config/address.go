package config

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"trivet/egress"
)

// AdvertisedAddress returns the address at which other nodes reach this node's cluster listener. A
// host name is not resolved here, but for each connection.
func (s Settings) AdvertisedAddress(listener net.Addr) string {
	name := string(s.ClusterAddress)
	if host, _, err := net.SplitHostPort(s.Listen[ListenCluster]); name == "" && err == nil &&
		host != "" {
		if _, err := netip.ParseAddr(host); err != nil {
			name = host
		}
	}
	return clusterAddress(name, listener, s.VirtualAddress)
}

// clusterAddress returns the configured address if there is one, else the listener's own address,
// else an address of this machine.
func clusterAddress(setting string, listener net.Addr, virtual egress.Networks) string {
	host, port, _ := net.SplitHostPort(listener.String())
	if setting != "" {
		if _, _, err := net.SplitHostPort(setting); err == nil {
			return setting
		}
		return net.JoinHostPort(strings.Trim(setting, "[]"), port)
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		return net.JoinHostPort(machineAddress(virtual), port)
	}
	return net.JoinHostPort(host, port)
}

// machineAddress returns this machine's first public address, else its first private one, else its
// host name. It skips virtual addresses, which move to other machines.
func machineAddress(virtual egress.Networks) string {
	if public := slices.DeleteFunc(PublicAddresses(), virtual.Contains); len(public) > 0 {
		return public[0].String()
	}
	interfaces, _ := net.InterfaceAddrs() // on error, fall back to the host name
	for _, a := range interfaces {
		prefix, err := netip.ParsePrefix(a.String())
		if ip := prefix.Addr().Unmap(); err == nil && ip.IsGlobalUnicast() && !virtual.Contains(ip) {
			return ip.String()
		}
	}
	if name, err := os.Hostname(); err == nil {
		return name
	}
	return "localhost"
}

// PublicAddresses returns the publicly routable addresses of this machine's interfaces.
func PublicAddresses() []netip.Addr {
	public := []netip.Addr{}
	interfaces, _ := net.InterfaceAddrs() // on error the list is empty
	for _, a := range interfaces {
		prefix, err := netip.ParsePrefix(strings.TrimSpace(a.String()))
		if err != nil {
			continue
		}
		if ip := prefix.Addr().Unmap(); ip.IsGlobalUnicast() && !ip.IsPrivate() &&
			!carrierGrade.Contains(ip) {
			public = append(public, ip)
		}
	}
	return public
}

// carrierGrade is the shared address space of RFC 6598.
var carrierGrade = netip.MustParsePrefix("100.64.0.0/10")
