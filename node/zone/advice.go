package zone

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"trivet/node/cluster"
	"trivet/node/health"
	"trivet/spam/threat"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/queue"
	"trivet/web"
)

// adapt fits a publication to the records that the domain has today.
func (p *publication) adapt(ctx context.Context, d Lookups, today survey) {
	ctx, cancel := context.WithTimeout(ctx, policyTimeout)
	defer cancel()

	p.today = today
	p.strangeMX = slices.DeleteFunc(p.otherMX(), func(host string) bool {
		return p.Shared != nil || p.isFilter(ctx, d, host)
	})
	p.STS = p.stsPolicy()
	p.spf = p.adviseSPF(ctx, d)
}

// sharedRoute returns the route to the server that shares a domain, or nil.
func sharedRoute(routes []storage.QueueRoute, domain string) *storage.QueueRoute {
	i := slices.IndexFunc(routes, func(r storage.QueueRoute) bool { return r.Shared && r.Domain == domain })
	if i < 0 {
		return nil
	}
	return &routes[i]
}

// gatewaysAt returns the gateways that a host belongs to. A provider receives at other addresses than it
// sends from, so its name counts too.
func (p publication) gatewaysAt(ctx context.Context, d Lookups, host string) []queue.Gateway {
	if len(p.Gateways) == 0 {
		return nil
	}

	addresses := addressesOf(ctx, d, host)
	hasHost := func(network netip.Prefix) bool { return slices.ContainsFunc(addresses, network.Contains) }
	return slices.DeleteFunc(slices.Clone(p.Gateways), func(g queue.Gateway) bool {
		named := g.IsProvider() && threat.Organization(g.Name) == threat.Organization(hostName(host))
		return !named && !slices.ContainsFunc(g.Networks, hasHost)
	})
}

// isFilter reports whether a host belongs to a gateway that is no domain's old server. An old server may
// have the users of other domains too.
func (p publication) isFilter(ctx context.Context, d Lookups, host string) bool {
	p.Gateways = p.gatewaysAt(ctx, d, host)
	return len(p.Gateways) > 0 && !slices.ContainsFunc(p.Routes, func(r storage.QueueRoute) bool {
		return r.Shared && len(p.gatewaysAt(ctx, d, r.Host)) > 0
	})
}

// nodeNames returns the nodes' host names, in the same order on every node.
func (p publication) nodeNames() []string {
	return slices.Sorted(slices.Values(cluster.HostNames(p.Hosts)))
}

// otherMX returns the MX hosts that are not nodes.
func (p publication) otherMX() []string { return without(p.today.mx, cluster.HostNames(p.Hosts)) }

// mxIsElsewhere reports whether the domain has MX hosts, and none is a node, or a stranger is preferred.
func (p publication) mxIsElsewhere() bool {
	return len(p.today.mx) > 0 && len(p.otherMX()) == len(p.today.mx) || p.mailIsElsewhere()
}

// mailIsElsewhere reports whether a preferred MX host is not known to pass mail on to the nodes.
func (p publication) mailIsElsewhere() bool {
	return len(without(p.today.preferredMX, p.strangeMX)) < len(p.today.preferredMX)
}

// isMoving reports whether the domain has users on another server.
func (p publication) isMoving() bool { return p.Shared != nil || p.mailIsElsewhere() }

// stsPolicy returns the MTA-STS policy. It names every server that may be an MX, and is enforced only if
// all are nodes with trusted certificates: nothing is known of another server's.
func (p publication) stsPolicy() web.STSPolicy {
	others := p.otherMX()
	if p.Shared != nil {
		if _, err := netip.ParseAddr(p.Shared.Host); err != nil {
			others = append(others, hostName(p.Shared.Host))
		}
	}
	slices.Sort(others)

	policy := web.STSPolicy{Mode: web.STSEnforce, MX: append(p.nodeNames(), slices.Compact(others)...)}
	untrusted := slices.ContainsFunc(p.Hosts, func(h cluster.Host) bool { return !h.Trusted })
	if untrusted || len(others) > 0 || p.Shared != nil || p.today.mxUnknown {
		policy.Mode = web.STSTesting
	}
	return policy
}

// dmarcRecord returns the DMARC record. The present one keeps its tags, and stays as it is while another
// server, which may not sign, has users.
func (p publication) dmarcRecord() Record {
	policy, why := "quarantine", health.Say("why-dmarc")
	if p.isMoving() {
		policy, why = "none", health.Say("why-dmarc-moving")
	}
	r := Record{Name: "_dmarc." + p.Domain + ".", Type: "TXT", check: checkDMARC, Why: why,
		Value: QuotedText("v=DMARC1; p=" + policy + "; rua=mailto:" + ReportsTo + "@" + p.Domain)}
	if len(p.today.dmarc) != 1 {
		return r
	}

	present, err := dmarc.ParseRecord(p.today.dmarc[0])
	if err != nil {
		return r
	}

	text := p.today.dmarc[0]
	if !p.isMoving() && len(present.Reports) == 0 {
		text = withTag(text, "rua", "mailto:"+ReportsTo+"@"+p.Domain)
	}
	if !p.isMoving() && present.Policy == dmarc.PolicyNone {
		text = withTag(text, "p", policy)
	}
	r.adopted = p.isMoving() || QuotedText(text) != r.Value
	r.Value = QuotedText(text)
	return r
}

// withTag returns a DMARC record in which a tag has the given value.
func withTag(record, name, value string) string {
	tags, tag := strings.Split(strings.TrimRight(record, "; \t"), ";"), " "+name+"="+value
	i := slices.IndexFunc(tags, func(present string) bool {
		key, _, _ := strings.Cut(present, "=")
		return strings.EqualFold(strings.TrimSpace(key), name)
	})

	switch {
	case i >= 0:
		tags[i] = tag
	case name == "p": // it must follow the version
		tags = slices.Insert(tags, 1, tag)
	default:
		tags = append(tags, tag)
	}
	return strings.Join(tags, ";")
}

// reason returns the text whose key in the messages ends in why.
func reason(why string, args ...any) web.Phrase { return web.NewPhrase("publish.why-"+why, args...) }

// waitOf returns what must happen before a record is published, if publishing it now could stop mail
// or lead another server's users here.
func (p publication) waitOf(r Record) (wait web.Phrase) {
	name, purpose := hostName(r.Name), purposeOf(r.plain())
	isSPF := purpose == purposeSPF && name == p.Domain
	isSTS := purpose == purposeSTS || name == "mta-sts."+p.Domain
	mayHaveMail := p.Shared != nil || len(p.Gateways) > 0 || len(p.today.mx) > 0 || p.today.mxUnknown && !p.today.unasked

	switch {
	case p.today.err != nil && mayHaveMail && (isSPF || purpose == purposeMX || purpose == purposeDMARC):
		return reason("unread")
	case purpose == purposeMX:
		return p.waitOfMX()
	case isSPF && r.adopted:
		return p.spf.wait
	case r.adopted, purpose == purposeDKIM, r.Type == "PTR", r.Type == "TLSA", !isSPF && p.isOurs(name):
		return wait
	case purpose == purposeSTS && p.forbidsNodes(): // senders would keep that policy under the new id
		return reason("sts")
	case isSTS && len(p.today.sts) > 0: // the present policy may be what stops mail
		return wait
	case isSPF && p.spfGoesWithMX():
		return reason("mx-and-spf")
	case p.mailIsElsewhere():
		return reason("mail-elsewhere")
	case p.Shared != nil && !isSPF && !isSTS && purpose != purposeDMARC && purpose != purposeTLSRPT:
		return reason("shared")
	}
	return wait
}

func (p publication) waitOfMX() (wait web.Phrase) {
	switch {
	case !p.mxIsElsewhere():
		return wait
	case !p.isMoving():
		return reason("gateway")
	case p.forbidsNodes():
		return reason("forbidden")
	case p.spfGoesWithMX():
		return reason("mx-and-spf")
	}
	return reason("other-mx")
}

// spfGoesWithMX reports whether the domain's first SPF record is due with the change of its MX records.
// Any earlier, it would fail the old server, whose outgoing addresses are unknown.
func (p publication) spfGoesWithMX() bool {
	return len(p.today.spf) == 0 && p.mailIsElsewhere() && !p.forbidsNodes()
}

// forbidsNodes reports whether another server's MTA-STS policy excludes a node.
func (p publication) forbidsNodes() bool { return slices.ContainsFunc(p.today.forbidden, p.isOurs) }

// forbiddenHosts returns the nodes and MX hosts that the announced policy excludes. Senders keep the
// policy of the nodes alone for as long as its id is published.
func (p publication) forbiddenHosts(announcement string) []string {
	nodes := p.nodeNames()
	for i := range nodes { // up to 0.4.0, each node put itself first
		alone := web.STSPolicy{Mode: web.STSEnforce, MX: slices.Concat(nodes[i:i+1], nodes[:i], nodes[i+1:])}
		if announces(announcement, alone) {
			return append(without(p.otherMX(), p.today.forbidden), p.today.forbidden...)
		}
	}
	return p.today.forbidden
}

func announces(text string, policy web.STSPolicy) bool {
	return strings.Contains(strings.ReplaceAll(text, " ", ""), "id="+policy.ID())
}

// isOurs reports whether name is the host name of a node or the service.
func (p publication) isOurs(name string) bool {
	return slices.Contains(cluster.HostNames(p.Hosts), name) || p.Service != "" && name == p.Service
}

func (r Record) waits() bool { return r.Wait.Key != "" }

// stage orders the records as they are to be published: those that need not wait, MX, and the rest.
func (r Record) stage() int {
	switch {
	case !r.waits():
		return 0
	case r.Type == "MX", r.Wait.Key == reason("mx-and-spf").Key:
		return 1
	}
	return 2
}
