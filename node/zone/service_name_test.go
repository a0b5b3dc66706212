package zone

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"trivet/node/cluster"
	"trivet/node/nodetest"
)

func TestRecordsNameTheService(t *testing.T) {
	for _, service := range []string{"mail.example.org", "mx1.example.org", "autoconfig.example.org"} {
		p := twoNodes()
		p.Service = service
		var addresses []string
		for _, r := range p.records() {
			if (r.Type == "SRV" || r.Type == "CNAME") && !strings.HasSuffix(r.Value, service+".") {
				t.Errorf("%s: %s", service, r.line())
			}
			if r.Name == service+"." && r.Type != "TXT" {
				addresses = append(addresses, strings.TrimPrefix(r.line(), r.Name))
			}
		}
		want := []string{" 60 IN A 192.0.2.1", " 60 IN AAAA 2001:db8::1", " 60 IN A 192.0.2.2"}
		if !slices.Equal(addresses, want) {
			t.Errorf("%s has %q", service, addresses)
		}
	}
}

func TestPlanMovesAliasesAndKeepsTheBalancer(t *testing.T) {
	pub := twoNodes()
	pub.Service = "mail.example.org"
	const alias = "autoconfig CNAME mx1.example.org."
	p := newPlanner(pub, zoneOf(alias), nil, includes{})
	p.present = zoneOf(alias, "mail A 192.0.2.9")
	p.managed = p.names()
	if err := p.run(t.Context()); err != nil {
		t.Fatal(err)
	}
	var changes []string
	for _, s := range p.steps {
		if (s.Action == actionAdd || s.Action == actionRemove) &&
			(s.Name == pub.Service || s.Name == "autoconfig.example.org") {
			changes = append(changes, s.Action+" "+s.Value)
		}
	}
	if !slices.Equal(changes, []string{"remove mx1.example.org.", "add mail.example.org."}) {
		t.Errorf("%q", changes)
	}
}

func TestAWithdrawnAddressIsNotMissing(t *testing.T) {
	pub := twoNodes()
	pub.Service = "mail.example.org"
	pub.Withdrawn = []string{"192.0.2.2"}
	owned := zoneOf("mail A 192.0.2.2")
	for present, want := range map[string]string{"mail A 192.0.2.1": actionHold, "mx1 A 192.0.2.1": actionAdd} {
		p := newPlanner(pub, owned, nil, includes{})
		p.present = zoneOf(present)
		p.managed = p.names()
		if err := p.run(t.Context()); err != nil {
			t.Fatal(err)
		}
		planned := slices.ContainsFunc(p.steps, func(s Step) bool { return s.record.In(owned) && s.Action == want })
		if !planned || len(p.owned) != 1 {
			t.Errorf("beside %s: %s is planned: %v; owned: %v", present, want, planned, p.owned)
		}
	}
	dns := oneName{name: pub.Service, addresses: "192.0.2.1"}
	check := &zoneCheck{dns: dns, p: pub, ours: cluster.AddressesOf(t.Context(), dns, pub.Hosts)}
	if status, found := checkService(t.Context(), check, nil); status != "ok" {
		t.Error(found)
	}
}

// oneName is a DNS that has the addresses of one name.
type oneName struct {
	nodetest.FakeDNS
	name, addresses string
}

func (d oneName) LookupNetIP(ctx context.Context, network, name string) (all []netip.Addr, _ error) {
	if name != d.name || d.addresses == "" {
		return d.FakeDNS.LookupNetIP(ctx, network, name)
	}
	for text := range strings.FieldsSeq(d.addresses) {
		all = append(all, netip.MustParseAddr(text))
	}
	return all, nil
}

func TestCheckOfTheServiceName(t *testing.T) {
	for _, c := range []struct{ name, addresses, want string }{
		{"mail", "", "fail"},
		{"mail", "192.0.2.2 192.0.2.1", "ok 192.0.2.1, 192.0.2.2"},
		{"mail", "192.0.2.9", "ok 192.0.2.9, which must be"},
		{"mail", "192.0.2.1", "warn it does not lead to mx2"},
		{"mail", "192.0.2.1 192.0.2.2 192.0.2.9", "warn its address 192.0.2.9"},
		{"mx1", "192.0.2.1 192.0.2.2", "ok"},
		{"mx1", "192.0.2.9", "warn it resolves to 192.0.2.9, but the server of this name"},
	} {
		p := twoNodes()
		p.Service = c.name + ".example.org"
		dns := oneName{name: p.Service, addresses: c.addresses}
		check := &zoneCheck{dns: dns, p: p, ours: cluster.AddressesOf(t.Context(), dns, p.Hosts)}
		status, found := checkService(t.Context(), check, nil)
		if got := string(status) + " " + found.String(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
