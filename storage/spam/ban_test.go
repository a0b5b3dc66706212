package spam_test

import (
	"net/netip"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/spam"
	"trivet/storage/storagetest"
)

func TestBans(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann := f.AddAccount("ann@example.org")
	p := netip.MustParsePrefix
	banned := func(address string, want bool) {
		t.Helper()
		_, got, err := f.Banned(ctx, netip.MustParseAddr(address))
		f.Must(err)
		if got != want {
			t.Errorf("%s is banned: %v", address, got)
		}
	}
	banned("192.0.2.1", false)
	f.Must(f.AddBan(ctx, spam.Ban{Network: p("192.0.2.1/32"), Reason: "guessing", Node: "n1",
		Expires: f.Clock.Now().Add(time.Hour)}, false))
	f.Must(f.AddBan(ctx, spam.Ban{Network: p("198.51.100.77/24")}, false))
	f.Must(f.AddBan(ctx, spam.Ban{Network: p("2001:db8:1:2::/64")}, false))
	banned("192.0.2.1", true)
	banned("::ffff:192.0.2.1", true)
	banned("192.0.2.2", false)
	banned("198.51.100.1", true)
	banned("2001:db8:1:2:3:4:5:6", true)
	banned("2001:db8:1:3::", false)
	list, err := f.Bans(ctx)
	f.Must(err)
	if len(list) != 3 || list[0].Reason != "guessing" ||
		list[1].Network.String() != "198.51.100.0/24" {
		t.Errorf("bans %+v", list)
	}

	f.Must(f.RememberLogins(ctx,
		[]spam.GoodLogin{{p("203.0.113.5/32"), ann.ID}, {p("2001:db8:9::/64"), ann.ID}}))
	if in, err := f.HasLoggedIn(ctx, p("203.0.113.5/32")); err != nil || !in {
		t.Errorf("the login is not remembered: %v", err)
	}
	for what, c := range map[string]struct {
		err  error
		want storage.Kind
	}{
		"of somebody who logs in": {f.AddBan(ctx, spam.Ban{Network: p("203.0.113.5/32")},
			false), storage.KindDenied},
		"around somebody who logs in": {f.AddBan(ctx, spam.Ban{Network: p("203.0.113.0/24")},
			false), storage.KindDenied},
		"around a /64 of such": {f.AddBan(ctx, spam.Ban{Network: p("2001:db8::/32")},
			false), storage.KindDenied},
		"of everybody": {f.AddBan(ctx, spam.Ban{Network: p("0.0.0.0/0")}, true),
			storage.KindInvalid},
		"of nothing": {f.AddBan(ctx, spam.Ban{}, true), storage.KindInvalid},
		"with a reason of two lines": {f.AddBan(ctx,
			spam.Ban{Network: p("192.0.2.9/32"), Reason: "a\nb"}, true), storage.KindInvalid},
		"lifted that is not there": {f.LiftBan(ctx, p("192.0.2.9/32")), storage.KindNotFound},
		"lifted that is a part of one": {f.LiftBan(ctx, p("198.51.100.1/32")),
			storage.KindNotFound},
	} {
		if c.err == nil || storage.KindOf(c.err) != c.want {
			t.Errorf("ban %s: %v, want %v", what, c.err, c.want)
		}
	}
	f.Must(f.AddBan(ctx, spam.Ban{Network: p("203.0.113.5/32")}, true))
	banned("203.0.113.5", true)
	f.Must(f.LiftBan(ctx, p("203.0.113.5/32")))
	banned("203.0.113.5", false)

	f.Clock.Advance(time.Hour)
	banned("192.0.2.1", false)
	f.Must(f.Housekeep(ctx))
	f.Must(f.Engine().Read(ctx, func(c *engine.Conn) error {
		if left, err := c.Row("SELECT 1 FROM ban WHERE network = '192.0.2.1/32'", nil); left ||
			err != nil {
			t.Errorf("the ban that expired is left (%v)", err)
		}
		return nil
	}))
	f.Clock.Advance(spam.GoodLoginKeep)
	f.Must(f.Housekeep(ctx))
	f.Must(f.AddBan(ctx, spam.Ban{Network: p("203.0.113.5/32")}, false))
	if f.Replayed(3).Sum != f.Sound().Sum {
		t.Error("bans replay differently")
	}
}

func TestNetwork(t *testing.T) {
	for address, want := range map[string]string{"192.0.2.1": "192.0.2.1/32",
		"::ffff:192.0.2.1": "192.0.2.1/32",
		"2001:db8::1":      "2001:db8::/64", "fe80::1%eth0": "fe80::/64"} {
		if got := spam.Network(netip.MustParseAddr(address)).String(); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
	if spam.Network(netip.Addr{}).IsValid() {
		t.Error("no address has a network")
	}
}
