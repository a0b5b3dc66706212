package zone

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/knot"
	"trivet/node/certs"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/internal/dnsprovider"
	"trivet/node/nodetest"
	"trivet/smtp"
	"trivet/storage"
)

const day = 24 * time.Hour

// hosted is a node whose domain example.org has a zone on a real name server.
type hosted struct {
	*Zones
	t      *testing.T
	dns    *knot.Server
	clock  string
	offset time.Duration
}

func newHosted(t *testing.T, lines ...string) *hosted {
	h := &hosted{t: t, clock: filepath.Join(t.TempDir(), "clock")}
	h.dns = knot.Start(t, map[string][]string{"example.net": nil, "old.example": nil,
		"example.org": append(lines, "mail A 127.0.0.1")})
	t.Setenv("TRIVET_CLOCK_FILE", h.clock)
	r := nodetest.Replica(t, func(s *config.Settings) {
		s.Resolver, s.Hostname = config.Text(h.dns.Address), "mail.example.org"
	})
	members := cluster.New(r, nil)
	manager := certs.New(r, members)
	members.Certificates = manager
	h.Zones = New(r, members)
	h.NeedsProvider = manager.UsesZone
	h.must(r.Store.SetSetting(t.Context(), cluster.SettingAuthority, []byte("first")))
	h.provide("example.org", h.dns.Address)
	return h
}

func (h *hosted) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *hosted) provide(zone string, nameServers ...string) {
	h.t.Helper()
	_, err := h.setProvider(h.t.Context(), ProviderRequest{Name: zone, Kind: "rfc2136",
		Server: h.dns.Address, NameServer: nameServers, Credentials: knot.Key})
	h.must(err)
}

func (h *hosted) apply(domain string, replace ...string) {
	h.t.Helper()
	_, err := h.publish(h.t.Context(), PublishRequest{Domain: domain, Apply: true, Replace: replace})
	h.must(err)
}

// after advances the clock, and runs the leader's upkeep.
func (h *hosted) after(d time.Duration) {
	h.t.Helper()
	h.offset += d
	h.must(os.WriteFile(h.clock, []byte(h.offset.String()), 0o600))
	h.Gate.Clock.Trust(time.Now().Add(h.offset))
	h.must(h.upkeepDue(h.t.Context()))
}

// keys checks the states of the keys, oldest first, and that each signing key is in the DNS.
func (h *hosted) keys(want string) []storage.DKIMKey {
	h.t.Helper()
	keys, err := h.Store.DKIMKeys(h.t.Context(), "example.org")
	h.must(err)
	var states []string
	for _, k := range keys {
		states = append(states, k.State.String())
		if k.State != storage.DKIMNext {
			h.dns.Want(k.Name(), "TXT", k.Record())
		}
	}
	if got := strings.Join(states, " "); got != want || len(smtp.SigningKeys(keys)) == 0 {
		h.t.Fatalf("after %v the keys are %q, want %q", h.offset, got, want)
	}
	return keys
}

func (h *hosted) finding(status health.Status, text string) {
	h.t.Helper()
	found := h.PublishingFindings(h.t.Context())
	if len(found) != 1 || found[0].Status != status || !strings.Contains(found[0].Found.String(), text) {
		h.t.Errorf("got %+v, want %s with %q", found, status, text)
	}
}

func TestMovingInKeepsForeignRecords(t *testing.T) {
	h := newHosted(t, "@ MX 1 mx.old.example.", `@ TXT "verification=1"`,
		`@ TXT "v=spf1 include:old.example ~all"`, `old._domainkey TXT "p=old"`, "* CNAME www")
	ctx, request := t.Context(), PublishRequest{Domain: "example.org"}
	plan, err := h.publish(ctx, request)
	h.must(err)
	h.after(day)
	h.dns.Want("first._domainkey.example.org", "TXT")

	for _, wrong := range []PublishRequest{{Replace: []string{"mx"}, Plan: plan.ID},
		{Replace: []string{"www.example.org"}}, {RotateDays: new(int64(1))}} {
		wrong.Domain, wrong.Apply = "example.org", true
		if _, err := h.publish(ctx, wrong); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%+v: got %v", wrong, err)
		}
	}
	request.Apply, request.Plan = true, plan.ID
	_, err = h.publish(ctx, request)
	h.must(err)
	h.after(day)
	h.keys("active")
	h.dns.Want("example.org", "MX", "1 mx.old.example.")
	h.dns.Want("example.org", "TXT", "v=spf1 a:mail.example.org include:old.example ~all", "verification=1")

	h.apply("example.org", "mx")
	h.dns.Want("example.org", "MX", "10 mail.example.org.")
	h.dns.Want("example.org", "TXT", "v=spf1 a:mail.example.org include:old.example ~all", "verification=1")
	h.dns.Want("old._domainkey.example.org", "TXT", "p=old")
	h.dns.Want("autoconfig.example.org", "CNAME", "mail.example.org.")
	if plan, err = h.showPlan(ctx, request); err != nil || plan.ID != digest() {
		t.Errorf("changes remain: %+v, %v", plan.Steps, err)
	}
}

func TestKeysRotateUnattended(t *testing.T) {
	h := newHosted(t)
	h.apply("example.org")
	h.after(179 * day)
	h.keys("active")
	lagging := knot.Start(t, map[string][]string{"example.org": nil})
	h.provide("example.org", h.dns.Address, lagging.Address)
	h.after(2 * day)
	keys := h.keys("active next")
	h.dns.Want(keys[1].Name(), "TXT", keys[1].Record())
	h.finding(health.OK, "")
	for range patientChecks {
		h.after(time.Hour)
	}
	h.keys("active next")
	h.finding(health.Warn, lagging.Address)

	h.provide("example.org", h.dns.Address)
	h.after(time.Hour)
	h.keys("active next")
	h.after(settleTime)
	h.keys("retired active")
	h.finding(health.OK, "")
	for _, jump := range []time.Duration{700 * day, -700 * day} { // nobody confirms these
		h.must(os.WriteFile(h.clock, []byte((h.offset + jump).String()), 0o600))
		h.must(h.upkeepDue(t.Context()))
		h.keys("retired active")
	}
	h.after(6 * day)
	h.keys("retired active")
	h.after(2 * day)
	h.keys("active")
	h.dns.Want(keys[0].Name(), "TXT")

	_, err := h.addDKIMKey(t.Context(), "example.org", true, storage.DKIMNext) // as dkim rotate does
	h.must(err)
	h.after(0)
	h.after(settleTime)
	h.keys("active active")
}

// What an administrator changes in the zone stays changed, except that the keys and the id of the
// policy are kept up to date.
func TestUpkeepChangesOnlyKeysAndPolicy(t *testing.T) {
	h := newHosted(t)
	h.apply("example.org")
	ctx, policy := t.Context(), h.dns.Values("_mta-sts.example.org", "TXT")
	provider, _, err := h.providers().For(ctx, "example.org")
	h.must(err)
	gone, err := provider.Records(ctx,
		[]string{"first._domainkey.example.org", "_dmarc.example.org", "_mta-sts.example.org"})
	h.must(err)
	earlier := []dnsprovider.Record{{Name: "_mta-sts.example.org", Type: "TXT", Value: "v=STSv1; id=1"}}
	h.must(provider.Change(ctx, gone, earlier))
	h.must(h.withPublisher(ctx, "example.org", func(ctx context.Context, p *publisher) error {
		p.state.Owned = append(p.state.Owned, earlier...)
		return p.save(ctx)
	}))
	h.after(day)
	h.keys("active")
	h.dns.Want("_mta-sts.example.org", "TXT", policy...)
	h.dns.Want("_dmarc.example.org", "TXT")
}

func TestRestoredStateLeavesTheZoneAlone(t *testing.T) {
	h := newHosted(t)
	h.apply("example.org")
	h.must(h.Store.SetSetting(t.Context(), cluster.SettingAuthority, []byte("restored")))
	h.after(200 * day)
	h.keys("active")
	h.finding(health.Warn, "restored")
	h.apply("example.org")
	h.after(0)
	h.keys("active next")
}

func TestProviderOfRenamedAndRemovedDomain(t *testing.T) {
	h := newHosted(t)
	ctx := t.Context()
	nodetest.AddDomain(t, h.Replica, "example.net")
	h.provide("example.net", h.dns.Address)
	h.apply("example.net")
	if _, err := h.removeProvider(ctx, control.Named{Name: "example.net"}); err == nil {
		t.Error("the provider of a published domain was removed")
	}
	_, err := h.Store.People.RenameDomain(ctx, "example.net", "new.example.org")
	h.must(err)
	h.must(h.EnsureDKIMKey(ctx, "new.example.org"))
	h.after(day)
	h.finding(health.OK, "") // the old name, now an alias, is still published
	h.dns.Want("new.example.org", "MX")

	remove := func(domain string) (mentions control.Mentions) {
		h.must(h.Store.RemoveDomain(ctx, domain))
		h.must(h.ForgetDomain(ctx, &control.Removed{Removed: domain, Mentions: &mentions}))
		return mentions
	}
	if got := remove("example.net"); len(got.Cleared) != 1 || len(got.Remaining) != 1 {
		t.Errorf("got %+v", got)
	}
	h.dns.Want("example.net", "MX", "10 mail.example.org.")
	nodetest.AddDomain(t, h.Replica, "example.net")
	if status, err := h.hostedState(ctx, "example.net"); err != nil || status.enabled() {
		t.Errorf("a new domain of that name has %+v, %v", status, err)
	}
	if all, err := h.providers().All(ctx); err != nil || len(all) != 1 {
		t.Errorf("%d providers, %v", len(all), err)
	}
	h.provide("example.net")
	nodetest.AddDomain(t, h.Replica, "shop.example.net")
	if got := remove("example.net"); len(got.Cleared) != 0 || len(got.Remaining) != 1 {
		t.Errorf("with another domain in the zone: %+v", got)
	}
}
