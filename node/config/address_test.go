package config

import (
	"net/netip"
	"testing"
)

func TestClusterAddress(t *testing.T) {
	tests := []struct{ setting, listen, want string }{
		{"", "192.0.2.1:7000", "192.0.2.1:7000"},
		{"", "[2001:db8::1]:7000", "[2001:db8::1]:7000"},
		{"node1.example.org", "0.0.0.0:7000", "node1.example.org:7000"},
		{"node1.example.org:70", "0.0.0.0:7000", "node1.example.org:70"},
		{"2001:db8::1", "[::]:7000", "[2001:db8::1]:7000"},
		{"[2001:db8::1]:70", "[::]:7000", "[2001:db8::1]:70"},
		{"", "[::]:7000", machineAddress(nil) + ":7000"},
	}
	for _, test := range tests {
		address := fixedAddr(test.listen)
		if got := clusterAddress(test.setting, address, nil); got != test.want {
			t.Errorf("%q, %s: %q, want %q", test.setting, test.listen, got, test.want)
		}
	}
}

func TestAVirtualAddressIsNotAdvertised(t *testing.T) {
	var s Settings
	if err := s.VirtualAddress.Set("0.0.0.0/0,::/0"); err != nil {
		t.Fatal(err)
	}
	if got, err := netip.ParseAddrPort(s.AdvertisedAddress(fixedAddr("[::]:7000"))); err == nil {
		t.Errorf("%s is advertised", got)
	}
}

type fixedAddr string

func (fixedAddr) Network() string  { return "tcp" }
func (a fixedAddr) String() string { return string(a) }
