package steering

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"trivet/internal/feature/failover"
	"trivet/internal/node/publicdns"
	"trivet/internal/testkit/knot"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/internal/dnsprovider"
	"trivet/node/nodetest"
	"trivet/node/replica"
	"trivet/raft"
)

const (
	name           = "mail.example.org"
	a, b, stranger = "192.0.2.1", "192.0.2.2", "192.0.2.9"
	up, down       = failover.Up, failover.Down
)

func ips(text string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(text)} }

func TestUpdate(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	dns := knot.Start(t, map[string][]string{"example.org": {"mail A " + a, "mail A " + b, "mail A " + stranger}})
	r := nodetest.Replica(t, func(s *config.Settings) { s.Resolver = config.Text(dns.Address) })
	p := part{Membership: cluster.New(r, nil)}
	must(r.SaveNames(ctx, replica.Names{Service: name}))
	connect := func(key string) {
		store := dnsprovider.Store{State: r.Store, NewResolver: r.NewResolver}
		provider, err := store.New(dnsprovider.Provider{Zone: "example.org", Kind: "rfc2136", Server: dns.Address}, key)
		must(errors.Join(err, store.Put(ctx, provider)))
	}
	// step applies verdicts on a and b, checks the zone, and returns the recorded problem. A third node is
	// up, and was never published.
	step := func(ofA, ofB failover.Health, want ...string) string {
		t.Helper()
		p.update(ctx, map[string]failover.Health{"a": ofA, "b": ofB, "c": up}, func() (map[string][]netip.Addr, error) {
			return map[string][]netip.Addr{"a": ips(a), "b": ips(b), "c": ips("192.0.2.3")}, nil
		})
		dns.Want(name, "A", want...)
		s, _, err := p.state(ctx)
		must(err)
		return s.Problem
	}

	step(down, up, a, b, stranger) // no provider
	connect(strings.Replace(knot.Key, "trivet", "unknown", 1))
	if problem := step(down, up, a, b, stranger); !strings.Contains(problem, "key unknown") {
		t.Errorf("with a wrong key: %q", problem)
	}
	connect(knot.Key)
	if problem := step(down, up, b, stranger); problem != "" {
		t.Error(problem)
	}
	step(down, down, b, stranger)
	step(failover.Recovering, up, b, stranger)
	step(failover.Recovering, down, a, stranger)

	_, err := p.dns(ctx, failover.DNSRequest{Off: true})
	must(err)
	step(down, up, a, b, stranger)
	must(p.SaveSetting(ctx, settingOff, false))
	step(down, up, b, stranger)

	// While a wiped node is not a member, its address is remembered.
	must(p.SaveSetting(ctx, "cluster.replacing", "a:7000"))
	must(p.update(ctx, map[string]failover.Health{"b": up}, func() (map[string][]netip.Addr, error) {
		return map[string][]netip.Addr{"b": ips(b)}, nil
	}))
	step(up, up, a, b, stranger)
	step(down, up, b, stranger)

	// While a node's address cannot be checked, it stays owed, and that is a problem.
	p.update(ctx, map[string]failover.Health{"a": up, "b": up}, func() (map[string][]netip.Addr, error) {
		return map[string][]netip.Addr{"b": ips(b)}, publicdns.ErrUnchecked
	})
	if s, _, err := p.state(ctx); err != nil || s.Problem == "" {
		t.Errorf("got %+v and %v, want a problem", s, err)
	}
	step(up, up, a, b, stranger)
	step(down, up, b, stranger)

	set, _, err := p.readSet(ctx, name)
	must(errors.Join(err, set.change(ctx, nil, ips(a)))) // somebody publishes it again
	step(down, up, b, stranger)
	must(set.change(ctx, ips(b), nil)) // the name now leads only to a balancer
	step(up, up, stranger)
}

func TestNothingDoubtfulIsPublished(t *testing.T) {
	for want, test := range map[string]struct{ published, second string }{
		"no node's address": {stranger, b},
		"private address":   {a, "10.0.0.2"},
	} {
		s := survey{connected: true, nodes: map[netip.Addr]raft.Member{ips(a)[0]: {}, ips(test.second)[0]: {}}}
		s.published = ips(test.published)
		if got := s.obstacles(); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
