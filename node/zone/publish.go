package zone

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/internal/node/publicdns"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/internal/dnsprovider"
	"trivet/storage"
	"trivet/web"
)

// The age in days at which a published domain's DKIM keys are replaced.
const (
	defaultRotateDays = 180
	leastRotateDays   = 7
	mostRotateDays    = 3650
)

// PublishRequest is the request of [Publish].
type PublishRequest struct {
	Domain     string   `json:"domain"`
	Apply      bool     `json:"apply" help:"make the changes, and keep the DKIM records up to date from now on"`
	Replace    []string `json:"replace" help:"also replace records that are not Trivet's: mx, or a name from the plan"`
	Plan       string   `json:"plan" help:"with --apply: refuse unless the plan still has this id"`
	RotateDays *int64   `json:"rotate_days" help:"with --apply: replace DKIM keys after this many days; 0: never; at first 180"`
	Off        bool     `json:"off" help:"stop changing the zone; its records stay"`
}

// PublishStatus says whether a domain's records are kept up to date.
type PublishStatus struct {
	Domain     string    `json:"domain"`
	State      string    `json:"state"` // off, on, or paused after a restore
	RotateDays int64     `json:"rotate_days"`
	Checked    time.Time `json:"checked,omitzero"`
	Problem    string    `json:"problem,omitempty"`
}

// The values of [PublishStatus.State].
const (
	PublishOff    = "off"
	PublishOn     = "on"
	publishPaused = "paused"
)

// Plan lists what publishing does with each record of a domain.
type Plan struct {
	PublishStatus
	ID      string `json:"id"` // changes with the records that are added or removed
	Applied bool   `json:"applied"`
	Steps   []Step `json:"steps"`
}

// Publish shows or applies the plan for a domain's records.
var Publish = control.Spec[PublishRequest, Plan]{Name: "domain.publish", Args: "DOMAIN", Long: true,
	Summary: "Show the plan for publishing a domain's records at its DNS provider, or apply it"}

func (z *Zones) publishOperations() map[string]control.Operation {
	return control.Merge(Publish.Bind(z.publish), map[string]control.Operation{
		"domain.publish.plan": control.Op(z.showPlan),
		"domain.publish.status": control.Op(func(
			ctx context.Context, in control.Named,
		) (PublishStatus, error) {
			state, err := z.hostedState(ctx, in.Name)
			if err != nil {
				return PublishStatus{}, err
			}
			return z.statusOf(ctx, state)
		}),
	})
}

func (in PublishRequest) check() error {
	days := in.RotateDays
	op := "publish " + in.Domain
	switch {
	case in.Off && (in.Apply || len(in.Replace) > 0):
		return control.Invalid(op, "--off cannot be combined with --apply or --replace")
	case !in.Apply && (days != nil || in.Plan != ""):
		return control.Invalid(op, "--rotate-days and --plan need --apply")
	case days != nil && *days != 0 && (*days < leastRotateDays || *days > mostRotateDays):
		return control.Invalid(op, "keys can be replaced after %d to %d days, or 0 for never",
			leastRotateDays, mostRotateDays)
	}
	return nil
}

func (z *Zones) hostedState(ctx context.Context, name string) (publishState, error) {
	domain, err := z.hostedDomain(ctx, name)
	if err != nil {
		return publishState{}, err
	}
	return z.publishState(ctx, domain.Name)
}

func (z *Zones) statusOf(ctx context.Context, s publishState) (PublishStatus, error) {
	status := PublishStatus{Domain: s.Domain, State: PublishOff, RotateDays: s.RotateDays}
	if !s.enabled() {
		return status, nil
	}
	status.State, status.Checked, status.Problem = PublishOn, s.Checked, s.Problem
	lineage, err := z.lineage(ctx)
	if lineage != s.Lineage {
		status.State = publishPaused
	}
	return status, err
}

// showPlan returns the plan for a domain, and changes nothing.
func (z *Zones) showPlan(ctx context.Context, in PublishRequest) (out Plan, err error) {
	state, err := z.hostedState(ctx, in.Domain)
	if err != nil {
		return out, err
	}
	plan, err := z.plan(ctx, state, in.Replace)
	if err != nil {
		return out, err
	}
	out.ID, out.Steps = plan.id(), plan.steps
	out.PublishStatus, err = z.statusOf(ctx, state)
	return out, err
}

func (z *Zones) publish(ctx context.Context, in PublishRequest) (out Plan, err error) {
	if err := in.check(); err != nil {
		return out, err
	}
	if !in.Apply && !in.Off {
		return z.showPlan(ctx, in)
	}
	domain, err := z.hostedDomain(ctx, in.Domain)
	if err != nil {
		return out, err
	}
	err = z.withPublisher(ctx, domain.Name, func(ctx context.Context, p *publisher) (err error) {
		if in.Off {
			p.state.Lineage = ""
		} else if out, err = p.approve(ctx, in); err != nil {
			return err
		}
		if err := p.save(ctx); err != nil {
			return err
		}
		out.PublishStatus, err = z.statusOf(ctx, p.state)
		return err
	})
	return out, err
}

// approve applies the whole plan, and enables the upkeep.
func (p *publisher) approve(ctx context.Context, in PublishRequest) (Plan, error) {
	z := p.zones
	lineage, err := z.lineage(ctx)
	if err != nil {
		return Plan{}, err
	}
	plan, err := z.plan(ctx, p.state, in.Replace)
	if err != nil {
		return Plan{}, err
	}
	if in.Plan != "" && in.Plan != plan.id() {
		return Plan{}, &storage.Error{Op: "publish " + p.state.Domain, Kind: storage.KindInvalid,
			Err:  errors.New("the plan has changed since it was shown"),
			Hint: "nothing was changed; review the new plan"}
	}
	if err := p.carryOut(ctx, plan); err != nil {
		return Plan{}, err
	}
	control.Assign(&p.state.RotateDays, in.RotateDays)
	p.state.Lineage = lineage
	p.state.noteOutcome(z.Now(), nil)
	p.state.Next = z.Now() // a key may be due
	return Plan{ID: plan.id(), Applied: true, Steps: plan.steps}, nil
}

// carryOut makes the changes of a plan, one zone at a time, and updates the owned records. It
// stores them before it adds any, so that none is orphaned if the node stops.
func (p *publisher) carryOut(ctx context.Context, plan *planner) error {
	p.state.Owned = plan.owned
	add, remove := map[string][]dnsprovider.Record{}, map[string][]dnsprovider.Record{}
	providers := map[string]dnsprovider.Provider{}
	for _, s := range plan.steps {
		if s.claimed && !s.record.In(p.state.Owned) {
			p.state.Owned = append(p.state.Owned, s.record)
		}
		if s.Action != actionAdd && s.Action != actionRemove {
			continue
		}
		provider, found, err := p.zones.providers().For(ctx, s.Name)
		if !found {
			return cmp.Or(err, errNoProvider(s.Name))
		}
		providers[provider.Zone] = provider
		if s.Action == actionAdd {
			add[provider.Zone] = append(add[provider.Zone], s.record)
		} else {
			remove[provider.Zone] = append(remove[provider.Zone], s.record)
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(providers)) {
		if err := p.save(ctx); err != nil {
			return err
		}
		if err := providers[zone].Change(ctx, remove[zone], add[zone]); err != nil {
			return providerError(p.state.Domain, err)
		}
		p.zones.Log.Info("changed DNS records", "zone", zone,
			"added", dnsprovider.Names(add[zone]), "removed", dnsprovider.Names(remove[zone]))
		p.state.Owned = slices.DeleteFunc(p.state.Owned,
			func(r dnsprovider.Record) bool { return r.In(remove[zone]) })
	}
	return nil
}

func errNoProvider(name string) error {
	return &storage.Error{Op: "publish " + name, Kind: storage.KindNotFound,
		Err:  errors.New("its zone has no DNS provider"),
		Hint: "run 'trivet domain provider set ZONE KIND --credentials FILE'"}
}

func providerError(domain string, err error) error {
	return &storage.Error{Op: "publish " + domain, Kind: storage.KindInvalid, Err: err,
		Hint: "check the provider and the rights of its credentials, and try again"}
}

// plan reads the zones of a domain's records, and decides what to do with each record.
func (z *Zones) plan(ctx context.Context, state publishState, replace []string) (*planner, error) {
	op := "publish " + state.Domain
	if _, found, err := z.providers().For(ctx, state.Domain); !found {
		return nil, cmp.Or(err, errNoProvider(state.Domain))
	}
	wanted, err := z.publication(ctx, state.Domain)
	if err != nil {
		return nil, err
	}
	for _, h := range wanted.Hosts {
		if !strings.Contains(h.Name, ".") {
			return nil, control.Invalid(op, "the host name %q of node %s is not fully qualified; "+
				"change its setting hostname", h.Name, h.Node)
		}
	}
	resolver, err := z.NewResolver()
	if err != nil {
		return nil, err
	}
	p := newPlanner(wanted, state.Owned, replace, resolver)
	p.public = publicdns.New(z.Replica, resolver)
	if p.present, p.managed, err = z.readZones(ctx, p.names()); err != nil {
		return nil, providerError(state.Domain, err)
	}
	p.advice.today = surveyOf(state.Domain, p.present)
	z.readForeignPolicy(ctx, p.public, wanted, &p.advice.today)
	if err := p.run(ctx); err != nil {
		return nil, &storage.Error{Op: op, Kind: storage.KindInvalid, Err: err,
			Hint: "the plan names the records that can be replaced"}
	}
	return p, nil
}

// readZones returns the records of the names that have a provider, and those names.
func (z *Zones) readZones(
	ctx context.Context, names []string,
) (present []dnsprovider.Record, managed []string, err error) {
	byZone, providers := map[string][]string{}, map[string]dnsprovider.Provider{}
	for _, name := range names {
		p, found, err := z.providers().For(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		if found {
			byZone[p.Zone], providers[p.Zone] = append(byZone[p.Zone], name), p
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(providers)) {
		records, err := providers[zone].Records(ctx, byZone[zone])
		if err != nil {
			return nil, nil, err
		}
		present, managed = append(present, records...), append(managed, byZone[zone]...)
	}
	return present, managed, nil
}

// PublishingFindings reports on the domains whose records are published. It reads only the state.
func (z *Zones) PublishingFindings(ctx context.Context) []health.Finding {
	states, err := z.publishStates(ctx)
	var findings []health.Finding
	for _, s := range states {
		status, statusErr := z.statusOf(ctx, s)
		err = cmp.Or(err, statusErr)
		if statusErr != nil || status.State == PublishOff {
			continue
		}
		f := health.Finding{Check: health.Say("publishing-of", s.Domain), Status: health.Warn,
			Advice: health.Say("publishing-review", s.Domain)}
		switch {
		case status.State == publishPaused:
			f.Found = health.Say("publishing-paused")
		case s.Problem != "" && (!s.Waiting || s.Failures > patientChecks):
			f.Found = web.Verbatim(s.Problem)
		default:
			f.Status, f.Found, f.Advice = health.OK, health.Say("publishing-well"), web.Phrase{}
		}
		findings = append(findings, f)
	}
	if err != nil {
		findings = append(findings, health.Finding{Check: health.Say("domains"), Status: health.Warn,
			Found: web.Verbatim(err.Error())})
	}
	return findings
}
