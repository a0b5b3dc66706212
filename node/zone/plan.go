package zone

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/node/cluster"
	"trivet/node/internal/dnsprovider"
	"trivet/web"
)

// The values of [Step.Action].
const (
	actionAdd     = "add"
	actionRemove  = "remove"
	actionPresent = "present" // Trivet's record is in the zone already
	actionKeep    = "keep"    // somebody else's record stays
	actionHold    = "hold"    // Trivet's record is not added
	actionManual  = "manual"  // the administrator has to publish the record
)

// actions is the order of the steps in a plan.
var actions = []string{actionRemove, actionAdd, actionKeep, actionHold, actionManual, actionPresent}

// Step says what publishing does with one record.
type Step struct {
	Action string     `json:"action"` // add, remove, present, keep, hold or manual
	Name   string     `json:"name"`
	Type   string     `json:"type"`
	Value  string     `json:"value"`
	Reason string     `json:"reason,omitempty"` // the field Why as English text
	Why    web.Phrase `json:"why"`
	// Replace is the value for [PublishRequest.Replace] that removes a kept record.
	Replace string `json:"replace,omitempty"`

	record     dnsprovider.Record
	claimed    bool // the record counts as Trivet's from now on
	unattended bool // the upkeep takes this step
}

// The purposes of records, beside their type. Records of one name and purpose compete.
const (
	purposeMX      = "MX"
	purposeAddress = "address"
	purposeDKIM    = "dkim"
	purposeSPF     = "v=spf1"
	purposeDMARC   = "v=dmarc1"
	purposeSTS     = "v=stsv1"
	purposeTLSRPT  = "v=tlsrptv1"
	purposeDAV     = "path"
)

// replaceMX is the name by which the administrator replaces the MX records.
const replaceMX = "mx"

// purposeOf returns a record's purpose. That of a TXT record is usually its version tag.
func purposeOf(r dnsprovider.Record) string {
	switch {
	case r.Type == "A", r.Type == "AAAA", r.Type == "CNAME":
		return purposeAddress
	case r.Type != "TXT":
		return r.Type
	case strings.Contains(r.Name, "._domainkey."):
		return purposeDKIM
	case strings.HasPrefix(r.Value, purposeDAV+"="):
		return purposeDAV
	}
	tag, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(r.Value), ";", " "), " ")
	return tag
}

// group is the wanted records of one name and purpose.
type group struct {
	name, purpose string
	wanted        []dnsprovider.Record
	wait          web.Phrase // see Record
	adopted       bool
}

// contests reports whether a present record competes with the group or excludes it. An address of a
// family that the group lacks does not: a node behind NAT knows only its IPv6 address.
func (g group) contests(r dnsprovider.Record) bool {
	has := func(kind string) bool {
		return slices.ContainsFunc(g.wanted, func(w dnsprovider.Record) bool { return w.Type == kind })
	}
	return r.Name == g.name &&
		(r.Type == "CNAME" || has("CNAME") || purposeOf(r) == g.purpose && has(r.Type))
}

// planner compares the records that a domain needs with those in its zones. It removes only owned
// records and those that the administrator names, and it adds none that must wait.
type planner struct {
	advice    publication
	domain    string
	hosts     []string
	service   string   // the service name, or ""
	withdrawn []string // see publication
	records   []Record
	owned     []dnsprovider.Record
	replace   []string
	dns       Lookups
	public    Lookups              // for the nodes' own names
	present   []dnsprovider.Record // in the zones, without those that a step removes
	managed   []string             // the names that have a provider

	steps       []Step
	accounted   []dnsprovider.Record // the present records that have a step
	replaceable []string
	mxObstacle  web.Phrase // why the MX records are not replaced as asked
	foreignSTS  bool       // another server will serve the MTA-STS policy
}

func newPlanner(p publication, owned []dnsprovider.Record, replace []string, d Lookups) *planner {
	planner := &planner{advice: p, domain: p.Domain, hosts: cluster.HostNames(p.Hosts), records: p.records(),
		service: p.Service, withdrawn: p.Withdrawn, owned: owned, dns: d, public: d}
	for _, name := range replace {
		planner.replace = append(planner.replace, strings.ToLower(strings.TrimSuffix(name, ".")))
	}
	return planner
}

func (r Record) plain() dnsprovider.Record {
	plain := dnsprovider.Record{Name: strings.TrimSuffix(r.Name, "."), Type: r.Type, Value: r.Value,
		TTL: r.TTL}
	if r.Type == "TXT" {
		plain.Value = unquoted(r.Value)
	}
	return plain
}

// byHand returns the reason why a record is never published automatically, or "".
func (r Record) byHand() string {
	switch {
	case r.Todo:
		return "address"
	case r.Type == "PTR":
		return "reverse"
	case r.Type == "TLSA": // a stale one stops all mail from senders that use DANE
		return "tlsa"
	}
	return ""
}

// names returns the names whose records the planner needs to know.
func (p *planner) names() []string {
	records := slices.Clone(p.owned)
	for _, r := range p.records {
		if r.byHand() == "" || r.Todo {
			records = append(records, r.plain())
		}
	}
	return dnsprovider.Names(records)
}

// id returns a digest of the changes, which is the same on every node and in any order.
func (p *planner) id() string {
	var changes []string
	for _, s := range p.steps {
		if s.Action == actionAdd || s.Action == actionRemove {
			changes = append(changes, s.Action+" "+s.Name+" "+p.identity(s.record))
		}
	}
	slices.Sort(changes)
	return digest(changes...)
}

// run computes the steps, and forgets the owned records that have left the zone.
func (p *planner) run(ctx context.Context) error {
	p.owned = slices.DeleteFunc(slices.Clone(p.owned), func(r dnsprovider.Record) bool {
		return slices.Contains(p.managed, r.Name) && !r.In(p.present) && !p.isWithdrawn(r)
	})
	p.adapt(ctx)
	for _, g := range p.groups() {
		p.planGroup(g)
	}
	for _, r := range slices.Clone(p.present) {
		if r.In(p.owned) && !r.In(p.accounted) {
			p.remove(r, "obsolete").unattended = purposeOf(r) == purposeDKIM
		}
	}
	slices.SortStableFunc(p.steps, func(a, b Step) int {
		return cmp.Or(slices.Index(actions, a.Action)-slices.Index(actions, b.Action),
			cmp.Compare(a.Reason, b.Reason))
	})
	for _, name := range p.replace {
		if !slices.Contains(p.replaceable, name) {
			return fmt.Errorf("%q is not a record that can be replaced", name)
		}
	}
	return nil
}

// adapt fits the records to the zone, less those that the plan replaces.
func (p *planner) adapt(ctx context.Context) {
	replacesMX := p.mayReplace(replaceMX)
	switch {
	case replacesMX && !p.hostsResolve(ctx):
		p.mxObstacle, replacesMX = reason("no-address"), false
	case replacesMX && uncheckedHost(ctx, p.public, without(p.hosts, p.managed)) != nil:
		p.mxObstacle, replacesMX = reason("unchecked"), false
	case replacesMX && p.advice.forbidsNodes():
		p.mxObstacle, replacesMX = reason("forbidden"), false
	}

	var staying []dnsprovider.Record
	for _, r := range p.present {
		switch purpose := purposeOf(r); {
		case purpose == purposeMX && (replacesMX || r.In(p.owned)):
			preference, _, _ := strings.Cut(r.Value, " ")
			r.Value = preference + " " + p.hosts[0]
		case purpose == purposeSPF && r.In(p.owned), purpose == purposeDMARC && slices.Contains(p.replace, r.Name):
			continue
		}
		staying = append(staying, r)
	}

	today := surveyOf(p.domain, staying)
	today.forbidden = p.advice.today.forbidden
	p.advice.adapt(ctx, p.dns, today)
	p.records = p.advice.records()
}

// groups returns the records that can be published, and adds a step for each other one. The MTA-STS
// record comes last, because it depends on the others.
func (p *planner) groups() []group {
	var groups []group
	for _, record := range p.records {
		r := record.plain()
		if why := record.byHand(); why != "" || !slices.Contains(p.managed, r.Name) {
			p.planByHand(r, why)
			continue
		}
		i := slices.IndexFunc(groups, func(g group) bool {
			return g.name == r.Name && g.purpose == purposeOf(r)
		})
		if i < 0 {
			i, groups = len(groups), append(groups, group{name: r.Name, purpose: purposeOf(r),
				wait: record.Wait, adopted: record.adopted})
		}
		groups[i].wanted = append(groups[i].wanted, r)
	}
	rank := map[string]int{purposeSTS: 1}
	slices.SortStableFunc(groups, func(a, b group) int { return rank[a.purpose] - rank[b.purpose] })
	return groups
}

// planByHand adds the step for a record that is not published. A node that does not know its
// address is content with the one in the zone.
func (p *planner) planByHand(r dnsprovider.Record, why string) {
	if why == "" {
		why = "no-provider"
	}
	known := false
	for _, present := range p.present {
		if why == "address" && present.Name == r.Name && purposeOf(present) == purposeAddress {
			p.step(actionPresent, present, "")
			known = true
		}
	}
	if !known {
		p.step(actionManual, r, why)
	}
}

// identity returns a text that is equal for two records of one name that have the same effect.
// Priorities and weights are the administrator's to tune. Without a service name, an alias may name
// any node.
func (p *planner) identity(r dnsprovider.Record) string {
	fields := strings.Fields(r.Value)
	switch {
	case r.Type == "MX" && len(fields) == 2:
		return "MX " + fields[1]
	case r.Type == "SRV" && len(fields) == 4:
		return "SRV " + fields[2] + " " + fields[3]
	case r.Type == "CNAME" && p.service == "" && slices.Contains(p.hosts, strings.TrimSuffix(r.Value, ".")):
		return "CNAME of a node"
	case purposeOf(r) == purposeDKIM:
		return "DKIM " + keyOf(r.Value)
	}
	return r.Type + " " + r.Value
}

// comparison sorts the wanted and the present records of a group.
type comparison struct {
	missing []dnsprovider.Record // wanted, and not present
	right   []dnsprovider.Record // present, and wanted
	stale   []dnsprovider.Record // present and owned, but no longer wanted
	foreign []dnsprovider.Record // present, and neither wanted nor owned
}

func (p *planner) compare(g group) comparison {
	c := comparison{missing: slices.Clone(g.wanted)}
	for _, r := range p.present {
		same := func(w dnsprovider.Record) bool { return p.identity(w) == p.identity(r) }
		switch {
		case !g.contests(r):
		case slices.ContainsFunc(g.wanted, same):
			c.right, c.missing = append(c.right, r), slices.DeleteFunc(c.missing, same)
		case r.In(p.owned):
			c.stale = append(c.stale, r)
		default:
			c.foreign = append(c.foreign, r)
		}
	}
	return c
}

func (p *planner) planGroup(g group) {
	c, first := p.compare(g), len(p.steps)
	for _, r := range c.right {
		// An address may serve more than mail, so it is owned only if Trivet added it.
		p.step(actionPresent, r, "").claimed = r.Type != "A" && r.Type != "AAAA" && !g.adopted
	}
	switch {
	case g.purpose == purposeMX:
		p.planMX(g, c)
	case g.purpose == purposeSPF && g.name == p.domain:
		p.planSPF(g, c)
	default:
		p.planOther(g, c)
	}
	for i := first; i < len(p.steps); i++ {
		// The policy's id is updated unattended, but MTA-STS is never turned on that way.
		p.steps[i].unattended = g.purpose == purposeDKIM ||
			g.purpose == purposeSTS && len(c.stale) > 0
	}
}

// planMX adds the nodes' MX records unless they must wait, and removes the others only on request.
func (p *planner) planMX(g group, c comparison) {
	if slices.Contains(p.replace, replaceMX) && p.mxObstacle.Key == "" {
		p.update(c, c.foreign)
		return
	}

	p.keep(c.foreign, replaceMX)
	switch {
	case g.wait.Key == "":
		p.update(c, nil)
	case p.mxObstacle.Key != "":
		p.hold(c, p.mxObstacle)
	default:
		p.hold(c, g.wait)
	}
}

// planSPF plans the domain's SPF record. One that is not Trivet's is only extended.
func (p *planner) planSPF(g group, c comparison) {
	switch {
	case g.wait.Key != "":
		p.keep(c.foreign, "")
		p.hold(c, g.wait)
	case len(c.foreign) == 0:
		p.update(c, nil)
	case len(c.foreign)+len(c.right)+len(c.stale) > 1 || c.foreign[0].Type != "TXT":
		p.keep(c.foreign, "")
		p.hold(c, reason("conflict"))
	default:
		extended := c.foreign[0]
		extended.Value = g.wanted[0].Value
		p.remove(c.foreign[0], "spf-extended")
		p.step(actionAdd, extended, "spf-extended")
	}
}

// hostsResolve reports whether every node's name has an address, or is about to get one.
func (p *planner) hostsResolve(ctx context.Context) bool {
	return !slices.ContainsFunc(p.hosts, func(host string) bool {
		isAddress := func(r dnsprovider.Record) bool {
			return r.Name == host && purposeOf(r) == purposeAddress
		}
		if slices.Contains(p.managed, host) {
			return !slices.ContainsFunc(p.present, isAddress) &&
				!slices.ContainsFunc(p.records, func(r Record) bool { return !r.Todo && isAddress(r.plain()) })
		}
		_, err := p.public.LookupNetIP(ctx, "ip", host)
		return IsNotFound(err)
	})
}

// planOther plans a group other than the domain's MX and SPF records.
func (p *planner) planOther(g group, c comparison) {
	name := g.name
	if g.purpose == purposeSPF { // of a host; it may authorise other senders too
		name = ""
	}
	replace := name != "" && p.mayReplace(name)
	policy := slices.Contains([]string{purposeSPF, purposeDMARC, purposeTLSRPT}, g.purpose)
	switch {
	case len(c.foreign) > 0 && !replace:
		p.keep(c.foreign, name)
		p.foreignSTS = p.foreignSTS || g.name == "mta-sts."+p.domain && !p.leadHere(c.foreign)
		if policy { // the domain's own choice stands in for Trivet's
			c.missing = nil
		}
		p.hold(c, reason("conflict"))
	case g.wait.Key != "" && !replace:
		p.hold(c, g.wait)
	case g.purpose == purposeSTS && p.foreignSTS:
		p.keep(c.foreign, "")
		p.hold(c, reason("sts"))
	default:
		p.update(c, c.foreign)
	}
}

// leadHere reports whether all of records name a node or the service, or one of their addresses.
func (p *planner) leadHere(records []dnsprovider.Record) bool {
	return !slices.ContainsFunc(records, func(r dnsprovider.Record) bool {
		return !p.advice.isOurs(strings.TrimSuffix(r.Value, ".")) &&
			!slices.ContainsFunc(p.present, func(address dnsprovider.Record) bool {
				return p.advice.isOurs(address.Name) && address.Value == r.Value
			})
	})
}

// mayReplace reports whether the administrator has asked to replace the records called name.
func (p *planner) mayReplace(name string) bool {
	p.replaceable = append(p.replaceable, name)
	return slices.Contains(p.replace, name)
}

// update adds the missing records, and removes the stale and the replaced ones.
func (p *planner) update(c comparison, replaced []dnsprovider.Record) {
	for _, r := range c.stale {
		p.remove(r, "obsolete")
	}
	for _, r := range replaced {
		p.remove(r, "replaced")
	}
	for _, r := range c.missing {
		if p.isWithdrawn(r) && len(c.right) > 0 {
			p.step(actionHold, r, "withdrawn")
			continue
		}
		p.step(actionAdd, r, "").claimed = true
	}
}

// isWithdrawn reports whether DNS failover has taken r out of the zone, and will restore it.
func (p *planner) isWithdrawn(r dnsprovider.Record) bool {
	return r.Name == p.service && slices.Contains(p.withdrawn, r.Value)
}

// hold leaves a group as it is.
func (p *planner) hold(c comparison, why web.Phrase) {
	p.accounted = append(p.accounted, c.stale...)
	for _, r := range c.missing {
		s := p.step(actionHold, r, "")
		s.Why, s.Reason = why, why.String()
	}
}

func (p *planner) keep(foreign []dnsprovider.Record, replace string) {
	for _, r := range foreign {
		if !r.In(p.accounted) {
			p.step(actionKeep, r, "foreign").Replace = replace
		}
	}
}

func (p *planner) remove(r dnsprovider.Record, why string) *Step {
	p.present = slices.DeleteFunc(p.present, r.Equal)
	return p.step(actionRemove, r, why)
}

// step appends a step and returns it. why is the last part of a key in the messages, or "".
func (p *planner) step(action string, r dnsprovider.Record, why string) *Step {
	s := Step{Action: action, Name: r.Name, Type: r.Type, Value: r.Value, record: r}
	if why != "" {
		s.Why = reason(why)
		s.Reason = s.Why.String()
	}
	p.steps, p.accounted = append(p.steps, s), append(p.accounted, r)
	return &p.steps[len(p.steps)-1]
}
