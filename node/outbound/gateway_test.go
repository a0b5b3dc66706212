package outbound

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"trivet/internal/testkit/knot"
	"trivet/node/config"
	"trivet/node/nodetest"
	"trivet/storage/queue"
)

// providerDNS has a given SPF record at provider.test, and one network at every other name.
type providerDNS struct {
	nodetest.FakeDNS
	terms string
}

func (d providerDNS) LookupTXT(_ context.Context, name string) ([]string, error) {
	if name == "provider.test" {
		return []string{"other", "v=spf1 " + d.terms}, nil
	}
	return []string{"v=spf1 ip6:2001:db8::/48 ~all"}, nil
}

func TestListedNetworks(t *testing.T) {
	for terms, want := range map[string]string{
		"+ip4:192.0.2.9/24 include:b.test -all": "[192.0.2.0/24 2001:db8::/48]",
		"redirect=b.test":                       "[2001:db8::/48]",
		"redirect=b.test ip4:192.0.2.1 -all":    "[192.0.2.1/32]",
		"include:provider.test":                 "include each other",
		"-ip4:192.0.2.1 ip4:192.0.2.0/24":       "no list of networks",
		"include:%{i}.b.test":                   "no list of networks",
		"+all":                                  "no list of networks",
		"-all":                                  "lists 0 networks",
	} {
		got := fmt.Sprint(listedNetworks(t.Context(), providerDNS{terms: terms}, "provider.test"))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", terms, got, want)
		}
	}
}

func TestProvidersAreRefreshed(t *testing.T) {
	dns := knot.Start(t, map[string][]string{"provider.test": {
		`moved TXT "v=spf1 ip4:198.51.100.0/24"`, `wide TXT "v=spf1 ip4:0.0.0.0/0"`}})
	s := New(nodetest.Replica(t, func(s *config.Settings) { s.Resolver = config.Text(dns.Address) }), nil)
	ctx := t.Context()

	for _, name := range []string{"gone", "moved", "wide"} {
		g := queue.Gateway{Name: name + ".provider.test", Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
		if err := s.Store.PutGateway(ctx, g); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.refreshProviders(ctx); err != nil {
		t.Fatal(err)
	}

	const want = "[192.0.2.0/24 198.51.100.0/24 192.0.2.0/24] <nil>"
	if got, findings := fmt.Sprint(s.Store.Gateways(ctx)), s.providerFindings(ctx); got != want || len(findings) != 2 {
		t.Errorf("got %s and %+v, want %s and two findings", got, findings, want)
	}
}
