package cluster

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/node/config"
	"trivet/node/nodetest"
	"trivet/raft"
)

// The log records an address only after the node has begun to listen there.
func TestOfferHasTheCurrentAddress(t *testing.T) {
	t.Parallel()
	const moved = "127.0.0.2:7000"
	r := nodetest.Open(t, func(s *config.Settings) {
		s.Listen = config.ListenMap{config.ListenCluster: "127.0.0.1:0"}
		s.ClusterAddress = moved
	})
	n := New(r, nil)
	nodetest.Start(t, r, func(*raft.Config) error { return nil }) // it never learns the address
	if err := n.EnsureShared(t.Context()); err != nil {
		t.Fatal(err)
	}
	o, err := n.serveOffer(joinQuestion(), offerRequest{invited(t, n, time.Hour)})
	if err != nil || !slices.Equal(o.Members, []string{moved}) {
		t.Errorf("the members are at %v, want %s: %v", o.Members, moved, err)
	}
}

func TestInheritedListenersAreNoMorePublic(t *testing.T) {
	for _, c := range []struct{ theirs, from, want string }{
		{"[::]:993", "10.0.0.2", ":993"},
		{"11.0.0.1:25", "10.0.0.2", ":25"},
		{"127.0.0.1:5432", "10.0.0.2", "127.0.0.1:5432"},
		{"10.0.0.1:5432", "10.0.0.2", "10.0.0.2:5432"},
		{"10.0.0.1:5432", "11.0.0.2", "127.0.0.1:5432"},
	} {
		if got := (offer{From: c.from}).counterpart(c.theirs); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestDefaultListenersStayWithoutAServiceName(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	sql := busy.Addr().String()
	theirs := config.ListenMap{"smtp": ":2525", "pop3": "127.0.0.1:0", "proxy": ":80", "sql": sql}
	for _, c := range []struct {
		named            bool
		listen, warnings string
	}{
		{true, "cluster=:7000," + theirs.String(), ""},
		{false, "cluster=:7000,http=:80,pop3=127.0.0.1:0,smtp=:25",
			"unlike the others, this node will not serve proxy, sql; the others have different ports for smtp"},
	} {
		o := offer{Named: c.named, Listen: theirs}
		got := o.listeners(config.ListenMap{"cluster": ":7000", "http": ":80", "smtp": ":25"})
		if warnings := strings.Join(o.differences(got), "; "); got.String() != c.listen || warnings != c.warnings {
			t.Errorf("named %v: %s; %s", c.named, got, warnings)
		}
	}
}
