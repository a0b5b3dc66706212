package queue

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
)

// TestAsk checks that a callout asks only the primary MX, once for each recipient, and pauses if it is
// unreachable.
func TestAsk(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	f.zone.host("friend.example", "192.0.2.1")
	f.zone.mx["friend.example"] = append(f.zone.mx["friend.example"],
		&net.MX{Host: "us.example.", Pref: 20}, &net.MX{Host: "third.example.", Pref: 15})
	f.zone.a["third.example"] = []netip.Addr{netip.MustParseAddr("192.0.2.3")}
	f.zone.mx["ours.example"] = []*net.MX{{Host: "us.example.", Pref: 5}}

	var away atomic.Bool
	first := f.remote("192.0.2.1", func(r *remote) {
		r.answer = func(line string) string {
			switch {
			case away.Load():
				return "drop"
			case strings.HasPrefix(line, "RCPT TO:<nobody@"):
				return "550 5.1.1 nobody"
			case strings.HasPrefix(line, "RCPT TO:<later@"):
				return "451 4.7.1 greylisted"
			case strings.HasPrefix(line, "RCPT TO:<full@"):
				return "552 5.3.1 no room"
			}
			return ""
		}
	})

	third := f.remote("192.0.2.3")
	q := f.queue(func(c *Config) { c.Hostname = "us.example" })
	for range 2 {
		for address, code := range map[string]int{"ann@friend.example": 250,
			"nobody@friend.example": 550, "later@friend.example": 451, "full@friend.example": 0, "x@ours.example": 554} {
			if a := q.Ask(ctx, address); a.Code != code || code == 550 &&
				(a.Enhanced != [3]int{5, 1, 1} || a.Text != "nobody") {
				t.Errorf("%s: %+v, want %d", address, a, code)
			}
			q.hints.forget("mute friend.example")
		}
	}

	if len(first.got()) > 0 || first.connected() != 6 {
		t.Errorf("it got %v over %d connections, want 6: what is final is not asked twice",
			first.got(), first.connected())
	}

	away.Store(true)
	for range 2 {
		if a := q.Ask(ctx, "bob@friend.example"); a.Code != 0 {
			t.Errorf("while it is away: %+v, want Code 0", a)
		}
	}

	if first.connected() != 7 || third.connected() != 0 {
		t.Errorf("%d connections to the one that is away, %d to the next", first.connected(),
			third.connected())
	}
}

// TestWithoutReverseName checks that IPv6 is skipped if servers would refuse our address, unless the host
// has no IPv4.
func TestWithoutReverseName(t *testing.T) {
	f := newFixture(t)
	six := netip.MustParseAddr("2001:db8::1")
	four := netip.MustParseAddr("192.0.2.1")
	f.zone.a["both.example"], f.zone.a["six.example"] = []netip.Addr{four, six}, []netip.Addr{six}

	for _, welcome := range []bool{true, false} {
		q := f.queue(func(c *Config) {
			c.AllowPrivate = true
			c.IPv6 = func(_ context.Context, to netip.AddrPort) bool {
				return welcome && to.Addr() == six
			}
		})

		both := 1
		if welcome {
			both = 2
		}

		for name, want := range map[string]int{"both.example": both, "six.example": 1} {
			found, refusal := q.addresses(context.Background(), &route{domain: name},
				&host{name: name, port: 25})
			if refusal != nil || len(found) != want {
				t.Errorf("%s, welcome %v: %v, %v, want %d addresses", name, welcome, found, refusal, want)
			}
		}
	}
}
