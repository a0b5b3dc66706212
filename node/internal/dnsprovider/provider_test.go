package dnsprovider

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"trivet/dns"
	"trivet/internal/testkit/knot"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// storeOn returns a store without a state, whose resolver asks only servers.
func storeOn(servers ...string) Store {
	return Store{NewResolver: func() (*dns.Resolver, error) {
		return dns.New(dns.Config{Servers: servers}), nil
	}}
}

func updating(t *testing.T, server *knot.Server, zone, key string) Provider {
	t.Helper()
	p, err := storeOn(server.Address).New(Provider{Zone: zone, Kind: kindRFC2136,
		Server: server.Address, NameServers: []string{server.Address}}, key)
	must(t, err)
	return p
}

// records parses lines of the form NAME TYPE VALUE, with names below example.org.
func records(lines ...string) []Record {
	var all []Record
	for _, line := range lines {
		f := strings.SplitN(line, " ", 3)
		all = append(all, Record{Name: strings.TrimPrefix(f[0]+".example.org", "@."), Type: f[1],
			Value: f[2], TTL: 3600})
	}
	return all
}

var longKey = "v=DKIM1; k=rsa; p=" + strings.Repeat("Ab+/", 98)

// foreign are the records of somebody else with which each zone starts.
var foreign = records("@ TXT site-verification=1", "@ TXT v=spf1 include:old.example ~all",
	"@ MX 5 mx.old.example.", "_imaps._tcp SRV 0 1 993 imap.old.example.",
	"autoconfig CNAME web.example.org.")

// checkContract checks what every backend promises, on a zone that has the foreign records.
func checkContract(t *testing.T, p Provider) {
	ours := records("@ TXT v=spf1 mx include:old.example ~all", "@ MX 10 mail.example.org.",
		"_imaps._tcp SRV 0 1 993 mail.example.org.", "r1._domainkey TXT "+longKey,
		"r1._domainkey TXT "+longKey+"2", "autoconfig A 192.0.2.1", "autoconfig AAAA 2001:db8::1")
	replaced := []Record{foreign[1], foreign[4]}
	has := func(want []Record) []Record {
		t.Helper()
		got, err := p.Records(t.Context(), Names(slices.Concat(foreign, ours)))
		must(t, err)
		if len(got) != len(want) || verify(got, nil, want) != nil {
			t.Fatalf("got %v, want %v", got, want)
		}
		return got
	}
	must(t, p.Check(t.Context()))
	has(foreign)
	if err := p.Change(t.Context(), nil, ours); err == nil || !strings.Contains(err.Error(), "CNAME") {
		t.Errorf("an address beside an alias: %v", err)
	}
	has(foreign)
	for range 2 {
		must(t, p.Change(t.Context(), replaced, ours))
		for _, r := range has(append([]Record{foreign[0], foreign[2], foreign[3]}, ours...)) {
			if r.Equal(foreign[0]) && r.TTL != 600 {
				t.Errorf("the TTL of a foreign record became %d", r.TTL)
			}
		}
	}
	for range 2 {
		must(t, p.Change(t.Context(), ours, replaced))
		has(foreign)
	}
}

func TestRFC2136(t *testing.T) {
	server := knot.Start(t, map[string][]string{"example.org": {`@ TXT "site-verification=1"`,
		`@ TXT "v=spf1 include:old" ".example ~all"`, "@ MX 5 MX.old.example.",
		"_imaps._tcp SRV 0 1 993 imap.old.example.", "autoconfig CNAME web", "* CNAME web",
		"sub NS ns.old.example."}})
	p := updating(t, server, "example.org", knot.Key)
	checkContract(t, p)
	if _, err := p.Records(t.Context(), []string{"a.sub.example.org"}); err == nil ||
		!strings.Contains(err.Error(), "delegated") {
		t.Errorf("a name in another zone: %v", err)
	}
	for _, test := range []struct{ zone, key, want string }{
		{"example.org", "trivet:d3Jvbmc=", "secret of key trivet is wrong"},
		{"example.org", "other:d3Jvbmc=", "does not know key other"},
		{"example.net", knot.Key, "does not"},
		{"www.example.org", knot.Key, "does not"},
	} {
		err := updating(t, server, test.zone, test.key).Check(t.Context())
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}

func TestVisibleNeedsEveryNameServer(t *testing.T) {
	zones := map[string][]string{"example.org": {"@ NS ns2.example.net."}}
	primary, secondary := knot.Start(t, zones), knot.Start(t, zones)
	p, key := updating(t, primary, "example.org", knot.Key), records("r1._domainkey TXT "+longKey)
	p.NameServers = append(p.NameServers, secondary.Address)
	must(t, p.Change(t.Context(), nil, key))
	if err := p.Visible(t.Context(), key[0]); err == nil ||
		!strings.Contains(err.Error(), secondary.Address) {
		t.Errorf("before the secondary has it: %v", err)
	}
	must(t, updating(t, secondary, "example.org", knot.Key).Change(t.Context(), nil, key))
	must(t, p.Visible(t.Context(), key[0]))

	p.NameServers = nil
	resolver, _ := p.newResolver()
	servers, err := p.authoritative(t.Context(), resolver)
	if !slices.Equal(servers, []string{"ns.example.org:53", "ns2.example.net:53"}) {
		t.Errorf("the name servers: %q, %v", servers, err)
	}
}

func TestProviderOfChallenge(t *testing.T) {
	server := knot.Start(t, map[string][]string{
		"example.org": {"*.shop CNAME shops.example.com."},
		"example.com": {"_acme-challenge CNAME step", "step CNAME com.acme.example.org.",
			"_acme-challenge.key CNAME r1._domainkey.example.org.",
			"_acme-challenge.loop CNAME _acme-challenge.loop"},
	})
	s := storeOn(server.Address)
	s.State = storagetest.Open(t, storage.Config{})
	for _, zone := range []string{"example.org", "acme.example.org", "_acme-challenge.example.net"} {
		must(t, s.Put(t.Context(), updating(t, server, zone, knot.Key)))
	}
	resolver, _ := s.NewResolver()
	for identifier, want := range map[string]string{
		"*.example.org":      "_acme-challenge.example.org in example.org",
		"a.shop.example.org": "_acme-challenge.a.shop.example.org in example.org",
		"example.com":        "com.acme.example.org in acme.example.org",
		"example.net":        "_acme-challenge.example.net in _acme-challenge.example.net",
		"badexample.org":     "",
		"key.example.com":    "",
		"loop.example.com":   "",
	} {
		name, p, found, err := s.ForChallenge(t.Context(), resolver, identifier)
		if err != nil || found != (want != "") || found && name+" in "+p.Zone != want {
			t.Errorf("%s: %s in %s, %v, %v", identifier, name, p.Zone, found, err)
		}
	}
	all, err := s.All(t.Context())
	must(t, err)
	must(t, all[2].Check(t.Context()))
	if text, _ := json.Marshal(all); strings.Contains(string(text), all[2].credentials.Secret) {
		t.Errorf("a provider encodes its secret: %s", text)
	}
}

var keyFiles = []string{
	"key \"Trivet.\" {\n\talgorithm hmac-sha256;\n\tsecret \"c2Vj+/JldA==\";\n};\n",
	`key trivet { secret "c2Vj+/JldA=="; algorithm HMAC-SHA256; };`,
	"# hmac-sha256:trivet:c2Vj+/JldA==\nkey:\n  - id: trivet\n    algorithm: hmac-sha256\n" +
		"    secret: c2Vj+/JldA==\n",
	"\ufeffhmac-sha256:trivet:c2Vj+/JldA==\r\n",
	"trivet:c2Vj+/JldA==",
}

func TestCredentials(t *testing.T) {
	for _, text := range keyFiles {
		got, err := parseCredentials(kindRFC2136, text)
		if got != (credentials{"c2Vj+/JldA==", "trivet", "hmac-sha256"}) {
			t.Errorf("%q: got %+v, %v", text, got, err)
		}
	}
	if got, err := parseCredentials(kindGandi, "\ufeff abc_DEF-123 \r\n"); got.Secret != "abc_DEF-123" {
		t.Errorf("a token: %+v, %v", got, err)
	}
	for _, test := range [][2]string{
		{kindRFC2136, ""}, {kindRFC2136, "c2Vj+/JldA=="}, {kindRFC2136, "hmac-md5:a:c2Vj+/JldA=="},
		{kindRFC2136, "a:c2Vj+"}, {kindRFC2136, keyFiles[0] + keyFiles[0]},
		{kindCloudflare, ""}, {kindCloudflare, "CF_API_TOKEN=c2Vj12345"},
	} {
		if _, err := parseCredentials(test[0], test[1]); err == nil ||
			strings.Contains(err.Error(), "c2Vj") {
			t.Errorf("%q: got %v", test, err)
		}
	}
}

func FuzzCredentials(f *testing.F) {
	for _, text := range keyFiles {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, kind := range Kinds {
			c, err := parseCredentials(kind, text)
			if err == nil && (c.Secret == "" || strings.ContainsAny(c.Secret+c.KeyName, " \r\n")) {
				t.Errorf("%s: got %+v", kind, c)
			}
		}
	})
}
