package zone

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	miekg "github.com/miekg/dns"

	"trivet/dns"
	"trivet/node/cluster"
	"trivet/node/health"
	"trivet/node/nodetest"
	"trivet/storage"
	"trivet/web"
)

func TestReverseNames(t *testing.T) {
	for address, want := range map[string]string{"192.0.2.1": "1.2.0.192.in-addr.arpa.",
		"2001:db8::17": "7.1.0.0.0.0.0.0.0.0.0.0.0.0.0.0." +
			"0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa."} {
		ip := netip.MustParseAddr(address)
		if got := ReverseName(ip); got != want {
			t.Errorf("%s: %s", address, got)
		}
		if back, ok := addressOfReverse(want); !ok || back != ip {
			t.Errorf("%s: %v, %v", want, back, ok)
		}
	}
	for _, name := range []string{"example.org.", "1.2.0.in-addr.arpa.", "1.ip6.arpa.", ""} {
		if ip, ok := addressOfReverse(name); ok {
			t.Errorf("%q is %v", name, ip)
		}
	}
}

func twoNodes() publication {
	return publication{Domain: "example.org", Hosts: []cluster.Host{
		{
			Node: "a",
			Name: "mx1.example.org",
			Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1"),
				netip.MustParseAddr("2001:db8::1")},
			Key: strings.Repeat("ab", 32),
		},
		{
			Node:      "b",
			Name:      "mx2.example.net",
			Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.2")},
			Key:       strings.Repeat("cd", 32),
		},
	}, Keys: []DKIMKey{{
		DKIMKey: storage.DKIMKey{Domain: "example.org", Selector: "s", State: storage.DKIMActive},
		Name:    "s._domainkey.example.org",
		Record:  "v=DKIM1; k=rsa; p=" + strings.Repeat("A", 400),
	}},
		STS: web.STSPolicy{
			Mode: web.STSTesting,
			MX:   []string{"mx1.example.org", "mx2.example.net"},
		}, Ports: web.Services{IMAPS: 993, Submissions: 465}}
}

// What is for another zone is there, but not as part of this one.
func TestRecordsOfTwoNodes(t *testing.T) {
	p := twoNodes()
	var text strings.Builder
	File(p.Domain, p.records())(&text)
	for _, want := range []string{
		"\nexample.org. +MX 10 mx1.example.org.\n", "\nexample.org. +MX 10 mx2.example.net.\n",
		"\nmx1.example.org. +AAAA 2001:db8::1\n", "\n;mx2.example.net. +A 192.0.2.2\n",
		"\n;_25._tcp.mx2.example.net. +TLSA 3 1 1 cdcd", "\nmta-sts.example.org. +A 192.0.2.1\n",
		"\nmta-sts.example.org. +A 192.0.2.2\n",
		"\n_imaps._tcp.example.org. +SRV 0 1 993 mx2.example.net.\n",
		"\n;1.2.0.192.in-addr.arpa. +PTR mx1.example.org.\n",
		"; elsewhere: the zone of example.net\n",
	} {
		before, after, _ := strings.Cut(want, "+")
		found := false
		for line := range strings.Lines(text.String()) {
			found = found || strings.HasPrefix("\n"+line, before) &&
				strings.HasSuffix(strings.Join(strings.Fields(line), " ")+"\n",
					strings.TrimSuffix(after, "cdcd")) ||
				after == "" && "\n"+line == "\n"+want || strings.HasPrefix("\n"+line, before) &&
				strings.Contains(strings.Join(strings.Fields(line), " "), strings.TrimSpace(after))
		}
		if !found {
			t.Errorf("no %q in\n%s", want, text.String())
		}
	}
	if strings.Contains(text.String(), "_submission._tcp") || strings.Contains(text.String(),
		"_imap._tcp") {
		t.Error("a service that is not offered")
	}
	parser := miekg.NewZoneParser(strings.NewReader(text.String()), "", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		if txt, ok := rr.(*miekg.TXT); ok && slices.ContainsFunc(txt.Txt, func(s string) bool {
			return len(s) > 255
		}) {
			t.Errorf("too long: %s", rr)
		}
		if name := rr.Header().Name; name != "example.org." && !strings.HasSuffix(name,
			".example.org.") {
			t.Errorf("%s is not in the zone", name)
		}
	}
	if err := parser.Err(); err != nil {
		t.Error(err)
	}
}

// What MX and SRV name is a host, not an alias of one (RFC 2181 section 10.3, RFC 2782).
func TestNoRecordLeadsToAnAlias(t *testing.T) {
	one := twoNodes()
	one.Hosts = one.Hosts[:1]
	for _, p := range []publication{one, twoNodes()} {
		records := p.records()
		for _, r := range records {
			target := r.Value[strings.LastIndexByte(r.Value, ' ')+1:]
			if (r.Type == "MX" || r.Type == "SRV") && slices.ContainsFunc(records,
				func(o Record) bool { return o.Type == "CNAME" && o.Name == target }) {
				t.Errorf("%d nodes: %s %s %s, which is an alias", len(p.Hosts), r.Name,
					r.Type, r.Value)
			}
		}
	}
}

func TestSTSIsEnforcedWhenAllHostsAreTrusted(t *testing.T) {
	hosts := []cluster.Host{{Name: "a", Trusted: true}, {Name: "b"}}
	if p := (publication{Hosts: hosts}).stsPolicy(); p.Mode != web.STSTesting || len(p.MX) != 2 {
		t.Errorf("policy %+v", p)
	}
	hosts[1].Trusted = true
	if p := (publication{Hosts: hosts}).stsPolicy(); p.Mode != web.STSEnforce {
		t.Errorf("policy %+v", p)
	}
}

func TestReverseIsConfirmed(t *testing.T) {
	ip := netip.MustParseAddr("192.0.2.1")
	tests := []struct {
		name string
		dns  nodetest.FakeDNS
		want health.Status
	}{
		{"right", nodetest.FakeDNS{
			Names:     map[string]string{"192.0.2.1": "Mail.example.org."},
			Addresses: map[string]string{"Mail.example.org": "192.0.2.1"},
		}, health.OK},
		{"none", nodetest.FakeDNS{}, health.Fail},
		{"another name", nodetest.FakeDNS{
			Names:     map[string]string{"192.0.2.1": "host1.provider.example."},
			Addresses: map[string]string{"host1.provider.example": "192.0.2.1"},
		}, health.Warn},
		{"a name that leads elsewhere", nodetest.FakeDNS{
			Names:     map[string]string{"192.0.2.1": "mail.example.org."},
			Addresses: map[string]string{"mail.example.org": "192.0.2.9"},
		}, health.Fail},
		{"no answer", nodetest.FakeDNS{Err: errors.New("timeout")}, health.Warn},
	}
	for _, test := range tests {
		if got, why := CheckReverse(t.Context(), test.dns, ip,
			"mail.example.org"); got != test.want {
			t.Errorf("%s: %s, %s", test.name, got, why)
		}
	}
}

func TestTLSAMattersInASignedZone(t *testing.T) {
	right := dns.TLSA{Usage: 3, Selector: 1, MatchingType: 1, Data: []byte{0xab}}
	other := dns.TLSA{Usage: 3, Selector: 1, MatchingType: 1, Data: []byte{0xcd}}
	group := []Record{{Name: "_25._tcp.mx.example.org.", Type: "TLSA", Value: "3 1 1 ab"}}
	tests := []struct {
		dns  nodetest.FakeDNS
		want health.Status
	}{
		{nodetest.FakeDNS{}, health.OK},
		{nodetest.FakeDNS{Signed: true}, health.Warn},
		{nodetest.FakeDNS{TLSA: []dns.TLSA{right}}, health.OK},
		{nodetest.FakeDNS{TLSA: []dns.TLSA{other, right}, Signed: true}, health.OK},
		{nodetest.FakeDNS{TLSA: []dns.TLSA{other}}, health.Warn},
		{nodetest.FakeDNS{TLSA: []dns.TLSA{other}, Signed: true}, health.Fail},
		{nodetest.FakeDNS{Err: errors.New("timeout")}, health.Warn},
	}
	for _, test := range tests {
		if got, why := checkTLSA(t.Context(), &zoneCheck{dns: test.dns}, group); got != test.want {
			t.Errorf("%+v: %s, %s", test.dns, got, why)
		}
	}
}

// Where the DNS does not answer, nothing is called wrong.
func TestCheckWithoutAnswers(t *testing.T) {
	p := twoNodes()
	c := &zoneCheck{dns: nodetest.FakeDNS{Err: errors.New("timeout")}, p: p}
	for _, f := range c.checkRecords(t.Context(), p.records()) {
		if f.Status != health.Warn || !strings.Contains(f.Found.String(), "timeout") {
			t.Errorf("%+v", f)
		}
	}
	c.dns = nodetest.FakeDNS{}
	failed := 0
	for _, f := range c.checkRecords(t.Context(), p.records()) {
		if f.Status == health.Fail {
			failed++
		}
	}
	if failed < 5 { // MX, addresses, SPF, the key
		t.Errorf("%d failures where there is nothing", failed)
	}
}
