package zone

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"trivet/node/cluster"
	"trivet/node/internal/dnsprovider"
	"trivet/node/nodetest"
	"trivet/storage"
	"trivet/storage/queue"
	"trivet/web"
)

// zoneDNS answers from the records of a zone.
type zoneDNS struct {
	nodetest.FakeDNS
	records []dnsprovider.Record
}

func (d zoneDNS) LookupTXT(ctx context.Context, name string) (texts []string, _ error) {
	for _, r := range d.records {
		if r.Type == "TXT" && r.Name == hostName(name) {
			texts = append(texts, r.Value)
		}
	}
	if texts == nil {
		return d.FakeDNS.LookupTXT(ctx, name)
	}
	return texts, nil
}

func (d zoneDNS) LookupMX(_ context.Context, name string) ([]*net.MX, error) {
	return mxOf(hostName(name), d.records), d.Err
}

func oneNode() publication {
	return publication{Domain: "example.org", Hosts: []cluster.Host{
		{Name: "mail.example.org", Trusted: true, Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}}}
}

func TestAdviceWithOtherServers(t *testing.T) {
	const oldMX, ourMX = "@ MX 1 mx.old.example.", "@ MX 10 mail.example.org."
	shared := &storage.QueueRoute{Host: "mx.old.example"}
	sibling := storage.QueueRoute{Domain: "example.com", Host: "in.old.example"}
	sibling.Shared = true
	old := []queue.Gateway{{Name: "192.0.2.7/32", Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.7/32")}}}
	networks := []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")}
	alone := "_mta-sts TXT v=STSv1; id=" + oneNode().stsPolicy().ID()

	for name, c := range map[string]struct {
		zone, forbidden []string
		shared          *storage.QueueRoute
		routes          []storage.QueueRoute
		gateways        []queue.Gateway
		want            []string // parts of the advice, the findings and the policy
	}{
		"alone": {zone: []string{ourMX, alone},
			want: []string{"now @ TXT v=spf1 mx -all", "ok TXT _mta-sts.@", "mode: enforce"}},
		"before the move": {zone: []string{oldMX, "@ TXT v=spf1 mx -all"},
			want: []string{"now @ TXT v=spf1 a:mail.@ a:mx.old.example mx -all", "other-mx @ MX", "mail-elsewhere _dmarc", "fail MX"}},
		"anybody may send": {zone: []string{ourMX, "@ TXT v=spf1 +all"}, want: []string{"fail TXT @", "now @ TXT v=spf1 mx ~all"}},
		"any address may send": {zone: []string{ourMX, "@ TXT v=spf1 mx ip4:0.0.0.0/0 -all"},
			want: []string{"fail TXT @", "now @ TXT v=spf1 mx -all"}},
		"an included record lets anybody send": {want: []string{"fail TXT @"},
			zone: []string{ourMX, "@ TXT v=spf1 ip4:192.0.2.1 include:open.example.org -all", "open TXT v=spf1 all"}},
		"only the nodes may send": {zone: []string{ourMX, "@ TXT v=spf1 ip4:192.0.2.1 -all"}, want: []string{"ok TXT @"}},
		"mx with a network": {zone: []string{oldMX, "@ TXT v=spf1 mx:example.org/24 -all"},
			want: []string{"now @ TXT v=spf1 a:mail.@ a:mx.old.example/24 mx:@/24 -all"}},
		"no SPF record": {zone: []string{oldMX}, want: []string{"mx-and-spf @ MX", "mx-and-spf @ TXT"}},
		"another domain's old server": {zone: []string{oldMX},
			routes:   []storage.QueueRoute{sibling},
			gateways: []queue.Gateway{{Name: "_spf.old.example", Networks: networks}},
			want:     []string{"mx-and-spf @ TXT", "mail-elsewhere _dmarc", "mail-elsewhere autoconfig"}},
		"a lesser MX": {zone: []string{oldMX, "@ MX 20 mail.example.org."},
			want: []string{"mx-and-spf @ TXT", "mail-elsewhere _dmarc", "mail-elsewhere autoconfig", "warn MX"}},
		"DMARC without reports": {zone: []string{ourMX, "_dmarc TXT v=DMARC1; p=reject; sp=none;"},
			want: []string{"now _dmarc.@ TXT v=DMARC1; p=reject; sp=none; rua=mailto:postmaster@@\n"}},
		"DMARC that asks nothing": {zone: []string{ourMX, "_dmarc TXT v=DMARC1; p=none; sp=reject; rua=mailto:a@b.example"},
			want: []string{"now _dmarc.@ TXT v=DMARC1; p=quarantine; sp=reject; rua=mailto:a@b.example\n"}},
		"an unrelated provider": {zone: []string{oldMX, "@ TXT v=spf1 ip4:192.0.2.7 -all"}, shared: shared,
			gateways: []queue.Gateway{{Name: "_spf.other.example", Networks: networks}},
			want:     []string{"now @ TXT v=spf1 a:mail.@ ip4:192.0.2.7 -all"}},
		"shared": {zone: []string{oldMX}, shared: shared, gateways: old,
			want: []string{"now @ TXT v=spf1 a:mail.@ ip4:192.0.2.7 ~all", "p=none", "now _mta-sts", "shared autodiscover",
				"ok MX", "mode: testing", "mx: mx.old.example"}},
		"the old server relies on mx": {zone: []string{oldMX, "@ TXT v=spf1 a:mail.example.org mx -all"}, shared: shared,
			want: []string{"now @ TXT v=spf1 a:mx.old.example a:mail.@ mx -all", "warn TXT @"}},
		"the old server is authorised": {zone: []string{ourMX, "@ TXT v=spf1 ip4:192.0.2.4/30 -all", "_dmarc TXT v=DMARC1; p=reject"},
			shared: shared, gateways: old,
			want: []string{"now @ TXT v=spf1 a:mail.@ ip4:192.0.2.4/30 -all", "p=reject", "mode: testing"}},
		"only another gateway is authorised": {zone: []string{oldMX, "@ TXT v=spf1 mx ip4:198.51.100.0/24 -all"}, shared: shared,
			gateways: []queue.Gateway{{Name: "198.51.100.0/24", Networks: networks}},
			want:     []string{"now @ TXT v=spf1 a:mail.@ a:mx.old.example mx ip4:198.51.100.0/24 -all"}},
		"shared with a provider": {zone: []string{oldMX}, shared: shared,
			gateways: []queue.Gateway{{Name: "_spf.old.example", Networks: networks}},
			want:     []string{"now @ TXT v=spf1 a:mail.@ include:_spf.old.example ~all"}},
		"behind a gateway": {zone: []string{oldMX}, gateways: old,
			want: []string{"gateway @ MX", "ok MX", "now @ TXT v=spf1 a:mail.@ ~all", "now autodiscover", "p=quarantine"}},
		"perhaps behind a gateway": {zone: []string{oldMX}, gateways: []queue.Gateway{{Name: "198.51.100.0/24", Networks: networks}},
			want: []string{"warn MX"}},
		"our earlier policy": {zone: []string{oldMX, alone}, want: []string{"fail TXT _mta-sts.@", "now _mta-sts"}},
		"the provider's policy": {zone: []string{oldMX, "_mta-sts TXT v=STSv1; id=1"}, forbidden: []string{"mail.example.org"},
			want: []string{"forbidden @ MX", "now mta-sts", "sts _mta-sts", "warn TXT _mta-sts.@"}},
		"the provider's policy after the move": {zone: []string{ourMX, "_mta-sts TXT v=STSv1; id=1"},
			forbidden: []string{"mail.example.org"}, want: []string{"fail TXT _mta-sts.@"}},
	} {
		t.Run(name, func(t *testing.T) {
			d := zoneDNS{records: zoneOf(c.zone...)}
			d.Addresses = map[string]string{"mx.old.example": "192.0.2.7", "mail.example.org": "192.0.2.1"}
			p := oneNode()
			p.Shared, p.Gateways, p.Routes = c.shared, c.gateways, c.routes

			today := new(Zones).survey(t.Context(), d, p.Domain)
			today.forbidden = c.forbidden
			p.adapt(t.Context(), d, today)

			got := describeAdvice(t.Context(), p, d)
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in:\n%s", want, got)
				}
			}
			wantPublishingToAgree(t, p, d)
		})
	}
}

func describeAdvice(ctx context.Context, p publication, d Lookups) string {
	lines := []string{p.STS.String()}
	for _, r := range p.records() {
		when := "now"
		if r.waits() {
			when = strings.TrimPrefix(r.Wait.Key, "publish.why-")
		}
		lines = append(lines, strings.Join([]string{when, r.plain().Name, r.Type, r.plain().Value}, " "))
	}
	for _, f := range (&zoneCheck{dns: d, p: p}).checkRecords(ctx, p.records()) {
		lines = append(lines, string(f.Status)+" "+f.Check.String())
	}
	return strings.ReplaceAll(strings.Join(lines, "\n"), p.Domain, "@")
}

// wantPublishingToAgree checks that the plan has each record, and adds none that must wait.
func wantPublishingToAgree(t *testing.T, p publication, d zoneDNS) {
	plan := newPlanner(p, nil, nil, d)
	plan.present, plan.managed = slices.Clone(d.records), plan.names()
	if err := plan.run(t.Context()); err != nil {
		t.Fatal(err)
	}

	for _, r := range p.records() {
		i := slices.IndexFunc(plan.steps, func(s Step) bool { return s.record.Equal(r.plain()) })
		kept := slices.ContainsFunc(plan.steps, func(s Step) bool { return s.Action == actionKeep && s.Name == r.plain().Name })
		isBackup := r.Type == "MX" && slices.Contains(p.today.mx, p.Hosts[0].Name)
		if i < 0 && kept && (isBackup || purposeOf(r.plain()) == purposeDMARC) {
			continue // publishing leaves the owner's preference and policy alone
		}
		if i < 0 || r.waits() && plan.steps[i].Action != actionHold || r.adopted && plan.steps[i].claimed {
			t.Errorf("the advice has %s, waiting for %q; the plan has %+v", r.line(), r.Wait, plan.steps)
		}
	}
}

func TestAdviceWhileTheDNSFails(t *testing.T) {
	var z Zones
	broken := nodetest.FakeDNS{Err: errors.New("timeout")}
	p := oneNode()

	for i, step := range []struct {
		dns  Lookups
		mode string
	}{{broken, web.STSTesting}, {nodetest.FakeDNS{}, web.STSEnforce}, {broken, web.STSEnforce}} {
		p.adapt(t.Context(), step.dns, z.survey(t.Context(), step.dns, p.Domain))
		if p.STS.Mode != step.mode {
			t.Errorf("step %d: mode %s, want %s", i, p.STS.Mode, step.mode)
		}
	}

	p.Shared = &storage.QueueRoute{Host: "mx.old.example"}
	if got := describeAdvice(t.Context(), p, broken); !strings.Contains(got, "unread @ TXT") {
		t.Errorf("want SPF to wait, got:\n%s", got)
	}
}

func TestUnreadSPFIsNotReplaced(t *testing.T) {
	p := oneNode()
	p.adapt(t.Context(), nodetest.FakeDNS{}, survey{mx: p.nodeNames(), err: errors.New("timeout")})
	if got := describeAdvice(t.Context(), p, nodetest.FakeDNS{}); !strings.Contains(got, "unread @ TXT") {
		t.Errorf("want SPF to wait, got:\n%s", got)
	}
}

func TestUnknownMXHoldsTheRecordsBack(t *testing.T) {
	for _, unasked := range []bool{false, true} {
		p := oneNode()
		p.adapt(t.Context(), nodetest.FakeDNS{}, survey{mxUnknown: true, err: errors.New("timeout"), unasked: unasked})

		for _, r := range p.records() {
			if r.Name == "example.org." && r.waits() == unasked {
				t.Errorf("without a resolver = %t: %s %s has the wait %q", unasked, r.Type, r.Value, r.Wait.Key)
			}
		}
	}
}
