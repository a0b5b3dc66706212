package zone

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/node/internal/dnsprovider"
	"trivet/node/nodetest"
	"trivet/web"
)

// zoneOf parses lines of the form NAME TYPE VALUE, with names below example.org.
func zoneOf(lines ...string) (all []dnsprovider.Record) {
	for _, line := range lines {
		f := strings.SplitN(line, " ", 3)
		all = append(all, dnsprovider.Record{Name: strings.TrimPrefix(f[0]+".example.org", "@."),
			Type: f[1], Value: f[2]})
	}
	return all
}

// includes is a DNS in which the SPF record of nine.example needs nine lookups.
type includes struct{ nodetest.FakeDNS }

func (d includes) LookupTXT(ctx context.Context, name string) ([]string, error) {
	switch name {
	case "nine.example":
		return []string{"v=spf1" + strings.Repeat(" a", 9)}, nil
	case "loop.example":
		return []string{"v=spf1 include:loop.example"}, nil
	}
	return d.FakeDNS.LookupTXT(ctx, name)
}

func TestPlans(t *testing.T) {
	const oldMX, ourMX = "@ MX 1 mx.old.example.", "@ MX 10 mail.example.org."
	for name, test := range map[string]struct {
		present, owned []string
		replace        string
		behindNAT      bool
		want           []string // prefixes of steps; those that remove must all be listed
		not            []string
	}{
		"an empty zone": {want: []string{"add " + ourMX, "add @ TXT v=spf1 mx -all", "add _dmarc",
			"add mail A 192.0.2.1", "add _mta-sts", "manual _25._tcp.mail TLSA"}},
		"another provider": {
			present: []string{oldMX, "@ TXT verification=1", "@ TXT v=spf1 include:old.example ~all"},
			want: []string{"keep " + oldMX, "hold " + ourMX, "hold _dmarc", "hold _mta-sts",
				"hold autoconfig", "remove @ TXT v=spf1 include", "add mail A",
				"add @ TXT v=spf1 a:mail.example.org include:old.example ~all"}},
		"another provider without SPF": {present: []string{oldMX}, want: []string{"hold @ TXT"}},
		"moving in": {replace: "mx", present: []string{oldMX, "@ TXT V=SPF1 ip4:192.0.2.9 -all"},
			want: []string{"remove " + oldMX, "add " + ourMX, "remove @ TXT V=SPF1",
				"add @ TXT v=spf1 mx ip4:192.0.2.9 -all"}},
		"moving to a host without an address": {replace: "mx", behindNAT: true,
			present: []string{oldMX}, want: []string{"hold " + ourMX, "manual mail A"}},
		"a lesser MX": {present: []string{ourMX, oldMX}, want: []string{"hold @ TXT", "hold _dmarc"}},
		"a backup MX": {present: []string{"@ MX 0 mail.example.org.", oldMX},
			want: []string{"present @ MX 0", "keep " + oldMX, "add _mta-sts", "add _dmarc"},
			not:  []string{"add @ MX"}},
		"own policies": {present: []string{"_dmarc TXT v=DMARC1; p=reject", "mail TXT v=spf1 ip4:1.2.3.4",
			"@ TXT v=spf1 +mx include:old.example -all", "_smtp._tls CNAME reports.example."},
			want: []string{"keep _dmarc", "present @ TXT", "keep _smtp._tls", "keep mail TXT"},
			not:  []string{"add _dmarc", "add @ TXT", "add _smtp._tls", "add mail TXT"}},
		"two SPF records": {present: []string{"@ TXT v=spf1 a", "@ TXT v=spf1 ptr"},
			not: []string{"add @ TXT"}},
		"SPF at its limit": {present: []string{"@ TXT v=spf1 include:nine.example -all"},
			want: []string{"hold @ TXT v=spf1 mx include"}},
		"SPF in a loop": {present: []string{"@ TXT v=spf1 redirect=loop.example"},
			want: []string{"hold @ TXT"}},
		"names in use": {present: []string{"mail A 198.51.100.1", "mta-sts CNAME policy.example.",
			"autodiscover CNAME outlook.example.", "autoconfig TXT note"},
			replace: "autodiscover.example.org",
			want: []string{"hold mail A", "hold mta-sts", "hold _mta-sts", "hold autoconfig",
				"remove autodiscover CNAME", "add autodiscover CNAME"}},
		"records of the past": {
			present: []string{ourMX, "@ MX 10 gone.example.org.", "old._domainkey TXT p=1",
				"other._domainkey TXT p=2"},
			owned: []string{"@ MX 10 gone.example.org.", "old._domainkey TXT p=1"},
			want:  []string{"remove @ MX 10 gone", "remove old._domainkey"}},
		"an address that the node no longer knows": {behindNAT: true,
			present: []string{"mail A 192.0.2.1"}, owned: []string{"mail A 192.0.2.1"},
			want: []string{"present mail A"}},
	} {
		t.Run(name, func(t *testing.T) {
			host := cluster.Host{Name: "mail.example.org", Key: "ab"}
			if !test.behindNAT {
				host.Addresses = []netip.Addr{netip.MustParseAddr("192.0.2.1")}
			}
			p := newPlanner(publication{Domain: "example.org", Hosts: []cluster.Host{host},
				Ports: web.Services{IMAPS: 993}}, zoneOf(test.owned...), strings.Fields(test.replace),
				includes{})
			p.present, p.managed = zoneOf(test.present...), p.names()
			if err := p.run(t.Context()); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range p.steps {
				short := strings.Replace(strings.TrimSuffix(s.Name, ".example.org"), "example.org", "@", 1)
				line := strings.Join([]string{s.Action, short, s.Type, s.Value}, " ")
				begins := func(prefix string) bool { return strings.HasPrefix(line, prefix) }
				if slices.ContainsFunc(test.not, begins) || strings.Contains(s.Reason, "publish.why") ||
					s.Action == actionRemove && !slices.ContainsFunc(test.want, begins) {
					t.Errorf("unwanted: %s; %s", line, s.Reason)
				}
				got = append(got, line)
			}
			for _, want := range test.want {
				if !slices.ContainsFunc(got, func(s string) bool { return strings.HasPrefix(s, want) }) {
					t.Errorf("no %q in:\n%s", want, strings.Join(got, "\n"))
				}
			}
		})
	}
}

func TestUncheckedHostHoldsTheMX(t *testing.T) {
	hosts := []cluster.Host{{Name: "mx.elsewhere.example"}}
	p := newPlanner(publication{Domain: "example.org", Hosts: hosts}, nil, []string{"mx"},
		nodetest.FakeDNS{Addresses: map[string]string{hosts[0].Name: "127.0.1.1"}})
	p.public = nodetest.FakeDNS{Err: publicdns.ErrUnchecked}
	p.present, p.managed = zoneOf("@ MX 1 mx.old.example."), []string{"example.org"}
	if err := p.run(t.Context()); err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, s := range p.steps {
		if s.Type == "MX" {
			got = append(got, s.Action)
		}
	}
	if want := []string{"keep", "hold"}; !slices.Equal(got, want) {
		t.Errorf("the steps for the MX records are %q, want %q", got, want)
	}
}

func FuzzSPFIsOnlyExtended(f *testing.F) {
	f.Add("include:old.example ~all")
	f.Add("-mx  redirect=%{d}.example")
	f.Fuzz(func(t *testing.T, terms string) {
		p := twoNodes()
		p.adapt(t.Context(), includes{}, survey{spf: []string{"v=spf1 " + terms}})
		if got := cmp.Or(p.spf.extended, p.newSPF()); !strings.HasSuffix(got, " "+terms) {
			t.Errorf("got %q, want it to end in %q", got, terms)
		}
	})
}
