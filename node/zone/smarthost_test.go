package zone

import (
	"testing"

	"trivet/storage"
)

func TestSmarthostOf(t *testing.T) {
	routes := []storage.QueueRoute{{Domain: "*", Host: "all"},
		{Domain: "example.org", Host: "inside"}, {Domain: "example.org", Host: "ours",
			Sender: true}}
	for domain, want := range map[string]string{"example.org": "ours", "example.net": "all",
		"": "all"} {
		if r := SmarthostOf(routes, domain); r == nil || r.Host != want {
			t.Errorf("%q by way of %+v, want %s", domain, r, want)
		}
	}
	if r := SmarthostOf(routes[1:2], "example.org"); r != nil {
		t.Errorf("the route to the domain is taken for one from it: %+v", r)
	}
}

func TestSPFOfASmarthost(t *testing.T) {
	for host, want := range map[string]string{"smart.example": "v=spf1 mx a:smart.example ~all",
		"192.0.2.9":   "v=spf1 mx ip4:192.0.2.9 ~all",
		"2001:db8::9": "v=spf1 mx ip6:2001:db8::9 ~all", "10.0.0.9": "v=spf1 mx ~all"} {
		p := publication{Domain: "example.org", Hosts: twoNodes().Hosts, Smarthost: &storage.QueueRoute{Host: host}}
		if got := p.newSPF(); got != want {
			t.Errorf("%s: %s, want %s", host, got, want)
		}
	}
}
