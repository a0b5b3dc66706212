package nodetest

import (
	"context"
	"net"
	"net/netip"

	"trivet/dns"
)

// FakeDNS is a resolver with fixed answers. Every other name does not exist.
type FakeDNS struct {
	Addresses map[string]string
	Names     map[string]string
	TLSA      []dns.TLSA
	Signed    bool
	Err       error
}

var notThere = &net.DNSError{Err: "no such host", IsNotFound: true}

func (f FakeDNS) LookupTXT(context.Context, string) ([]string, error)   { return nil, f.error() }
func (f FakeDNS) LookupMX(context.Context, string) ([]*net.MX, error)   { return nil, f.error() }
func (f FakeDNS) LookupSRV(context.Context, string) ([]*net.SRV, error) { return nil, f.error() }
func (f FakeDNS) Secure(context.Context, string, string) (bool, error)  { return f.Signed, f.Err }
func (f FakeDNS) error() error {
	if f.Err != nil {
		return f.Err
	}
	return notThere
}

func (f FakeDNS) LookupTLSA(context.Context, string) ([]dns.TLSA, error) {
	if len(f.TLSA) == 0 {
		return nil, f.error()
	}
	return f.TLSA, nil
}

func (f FakeDNS) LookupNetIP(_ context.Context, _, name string) ([]netip.Addr, error) {
	if a, ok := f.Addresses[name]; ok {
		return []netip.Addr{netip.MustParseAddr(a)}, nil
	}
	return nil, f.error()
}

func (f FakeDNS) LookupAddr(_ context.Context, address string) ([]string, error) {
	if name, ok := f.Names[address]; ok {
		return []string{name}, nil
	}
	return nil, f.error()
}
