package zone

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/printable"
	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/spf"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/web"
)

// lookUpTexts returns the TXT records of name that begin with version, ignoring case.
func lookUpTexts(ctx context.Context, d Lookups, name, version string) ([]string, error) {
	all, err := d.LookupTXT(ctx, strings.TrimSuffix(name, "."))
	if err != nil && !IsNotFound(err) {
		return nil, err
	}
	var found []string
	for _, text := range all {
		if len(text) >= len(version) && strings.EqualFold(text[:len(version)], version) {
			found = append(found, printable.ASCII(text))
		}
	}
	return found, nil
}

// only returns the single TXT record of name that begins with version. If there is none or several,
// status and why describe the problem.
func (c *zoneCheck) only(
	ctx context.Context, name, version string, absent health.Status,
) (text string, status health.Status, why web.Phrase) {
	found, err := lookUpTexts(ctx, c.dns, name, version)
	switch {
	case err != nil:
		return "", health.Warn, publicdns.Explain(err)
	case len(found) == 0:
		return "", absent, health.Say("none")
	case len(found) > 1:
		return "", health.Fail, health.Say("several", len(found))
	}
	return found[0], health.OK, web.Verbatim(found[0])
}

// strangers are reserved addresses from which no domain sends, in both halves of IPv4 and in IPv6. A record that
// passes one of them passes anybody, whether by +all, a huge network or an include.
var strangers = []netip.Addr{netip.MustParseAddr("44.128.0.1"), netip.MustParseAddr("192.88.99.1"), netip.MustParseAddr("3fff:fff::1")}

// checkSPF evaluates the SPF record as a receiver would, for every address that sends mail.
func checkSPF(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	domain := strings.TrimSuffix(group[0].Name, ".")
	absent := health.Fail
	if domain != c.p.Domain {
		absent = health.Warn
	}
	text, status, why := c.only(ctx, domain, "v=spf1", absent)
	if status != health.OK {
		return status, why
	}

	isAllowed := func(ip netip.Addr) bool { return c.spf(ctx, ip, domain, domain).Result == spf.Pass }
	if slices.ContainsFunc(strangers, isAllowed) {
		return health.Fail, health.Say("spf-open", text)
	}

	status, why = c.nodesMaySend(ctx, domain, text)
	if status == health.OK && domain == c.p.Domain && c.p.Shared != nil && len(c.p.spf.lacking) > 0 {
		return health.Warn, health.Say("spf-shared", strings.Join(c.p.spf.lacking, " "))
	}
	return status, why
}

func (c *zoneCheck) nodesMaySend(ctx context.Context, domain, text string) (health.Status, web.Phrase) {
	if domain == c.p.Domain && c.p.Smarthost != nil {
		return c.smarthostMaySend(ctx, domain, text)
	}
	for _, h := range c.p.Hosts {
		if domain != c.p.Domain && h.Name != domain {
			continue
		}
		addresses := h.Addresses
		if len(addresses) == 0 {
			// A host without addresses gets its own finding.
			addresses, _ = c.dns.LookupNetIP(ctx, "ip", h.Name)
		}
		if len(addresses) == 0 && c.unchecked != nil {
			return unanswered(c.unchecked)
		}
		for _, ip := range addresses {
			verdict := c.spf(ctx, ip, h.Name, domain)
			if verdict.Result == spf.TempError && c.unchecked != nil {
				return unanswered(c.unchecked)
			}
			if verdict.Result != spf.Pass {
				return health.Fail, health.Say("spf-fails", h.Name, ip, verdict.Result,
					verdict.Reason)
			}
		}
	}
	return health.OK, web.Verbatim(text)
}

func (c *zoneCheck) spf(ctx context.Context, ip netip.Addr, helo, domain string) spf.Verdict {
	q := spf.Query{IP: ip, Helo: helo, Now: time.Now()}
	if domain != helo || domain == c.p.Domain {
		q.MailFrom = ReportsTo + "@" + domain
	}
	return spf.Check(ctx, c.dns, q)
}

func checkDMARC(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	text, status, why := c.only(ctx, group[0].Name, "v=DMARC1", health.Warn)
	if status != health.OK {
		return status, why
	}
	record, err := dmarc.ParseRecord(text)
	switch {
	case err != nil:
		return health.Fail, web.Verbatim(err.Error())
	case record.Policy == dmarc.PolicyNone && !c.p.isMoving():
		return health.Warn, health.Say("dmarc-asks-nothing", text)
	case len(record.Reports) == 0:
		return health.Warn, health.Say("dmarc-no-reports", text)
	}
	return health.OK, web.Verbatim(text)
}

func checkSTS(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	text, status, why := c.only(ctx, group[0].Name, "v=STSv1", health.Warn)
	if status != health.OK {
		return status, why
	}

	switch forbidden := c.p.forbiddenHosts(text); {
	case len(without(forbidden, c.p.today.mx)) < len(forbidden):
		return health.Fail, health.Say("sts-forbids", health.Listed(forbidden))
	case len(forbidden) > 0: // nodes that are no MX yet
		return health.Warn, health.Say("sts-forbids", health.Listed(forbidden))
	case c.p.today.policyErr != nil:
		return health.Warn, health.Say("sts-unread", c.p.today.policyErr)
	case !announces(text, c.p.STS):
		return health.Warn, health.Say("sts-old", text)
	}
	return health.OK, health.Say("sts-mode", text, c.p.STS.Mode)
}

const davPath = "path=/dav/"

func checkDAVPath(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	text, status, why := c.only(ctx, group[0].Name, "path=", health.Warn)
	if status == health.OK && text != davPath {
		status = health.Warn
	}
	return status, why
}

func checkTLSRPT(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	text, status, why := c.only(ctx, group[0].Name, "v=TLSRPTv1", health.Warn)
	if status == health.OK && !strings.Contains(text, "rua=") {
		return health.Warn, health.Say("tls-no-reports", text)
	}
	return status, why
}

// Check compares a hosted domain's records with the live DNS. It uses a fresh resolver, so that
// recent changes are visible.
func (z *Zones) Check(ctx context.Context, in control.Named) ([]health.Finding, error) {
	p, err := z.advice(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	findings, err := z.checkLive(ctx, p, p.records())
	if err := ctx.Err(); err != nil {
		return nil, &storage.Error{Op: "check " + p.Domain, Kind: storage.KindUnavailable, Err: err}
	}
	return findings, err
}

func (z *Zones) checkLive(ctx context.Context, p publication, records []Record) ([]health.Finding, error) {
	resolver, err := z.NewResolver()
	if err != nil {
		return nil, err
	}
	public := publicdns.New(z.Replica, resolver)
	check := &zoneCheck{dns: public, p: p, ours: cluster.AddressesOf(ctx, public, p.Hosts),
		ipv6: z.Settings.Queue.IPv6, unchecked: uncheckedHost(ctx, public, cluster.HostNames(p.Hosts))}
	return check.checkRecords(ctx, records), nil
}

// uncheckedHost returns the error for the first host of which only this machine's own answer is to be had.
func uncheckedHost(ctx context.Context, d Lookups, hosts []string) error {
	for _, host := range hosts {
		if _, err := d.LookupNetIP(ctx, "ip", host); errors.Is(err, publicdns.ErrUnchecked) {
			return err
		}
	}
	return nil
}
