package zone

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/work"
	"trivet/node/cluster"
	"trivet/node/internal/dnsprovider"
	"trivet/storage"
)

var upkeepBackoff = work.Backoff{First: 15 * time.Second, Max: time.Hour}

// Timing of the upkeep of published domains.
const (
	upkeepPoll = 5 * time.Second
	// upkeepPeriod is how often a zone is read if nothing has changed.
	upkeepPeriod = 24 * time.Hour
	// patientChecks is the number of checks, about a quarter of an hour, after which a key that is
	// not visible is reported.
	patientChecks = 6
	// settleTime is how long a key is visible before it signs. One address of a large provider
	// stands for many servers, and the others may lag behind the one that answered.
	settleTime = 5 * time.Minute
)

// errNotVisible marks the error for a key whose record not all name servers have.
var errNotVisible = errors.New("the next DKIM key is not used yet")

// backgroundJobs rotates the DKIM keys of published domains and updates their records. The leader publishes a
// new key, signs with it once all of the zone's name servers have had it for settleTime, and withdraws the old
// one a week later.
func (z *Zones) backgroundJobs() []work.Job {
	return []work.Job{
		{Name: "update published DNS records", Effect: work.External, Every: upkeepPoll, Run: z.upkeepDue},
	}
}

// upkeepDue attends to the domains whose keys or MTA-STS policy have changed, or whose time has
// come. The failure of one domain does not stop the others.
func (z *Zones) upkeepDue(ctx context.Context) (failed error) {
	states, err := z.publishStates(ctx)
	if err != nil || len(states) == 0 {
		return err
	}
	lineage, err := z.lineage(ctx)
	if err != nil {
		return err
	}
	hosts, err := z.cluster.Hosts(ctx)
	if err != nil {
		return err
	}
	for _, s := range states {
		if !z.Leads() || ctx.Err() != nil {
			break
		}
		input, err := z.upkeepInput(ctx, s.Domain, hosts)
		wait := s.Next.Sub(z.Now()) // more than a period if a clock was set back
		switch {
		case storage.KindOf(err) == storage.KindNotFound: // the domain was removed
			err = z.Store.DeleteCertificateFiles(ctx, publishFolder+s.Domain, nil)
		case err == nil && s.Lineage == lineage &&
			(input != s.Input || wait <= 0 || wait > upkeepPeriod+upkeepBackoff.Max):
			err = z.withPublisher(ctx, s.Domain, func(ctx context.Context, p *publisher) error {
				if p.state.Lineage != lineage {
					return nil // publishing has just been turned off
				}
				p.state.Input = input
				return p.upkeep(ctx)
			})
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// upkeepInput returns a digest of everything that the upkeep of a domain publishes.
func (z *Zones) upkeepInput(ctx context.Context, domain string, hosts []cluster.Host) (string, error) {
	policy, err := z.servedPolicy(ctx, domain, hosts)
	if err != nil {
		return "", err
	}

	keys, err := z.Store.DKIMKeys(ctx, domain)
	texts := []string{policy.ID()}
	for _, k := range keys {
		texts = append(texts, k.Selector+" "+k.Created.UTC().String())
	}
	return digest(texts...), err
}

// upkeep takes the steps of key rotation that are due, and records the outcome.
func (p *publisher) upkeep(ctx context.Context) error {
	err := p.ageKeys(ctx)
	if err == nil {
		err = p.publishUnattended(ctx)
	}
	if err == nil {
		err = p.activateVisible(ctx)
	}
	p.state.noteOutcome(p.zones.Now(), err)
	if p.state.Waiting {
		err = nil
	}
	return errors.Join(err, p.save(ctx))
}

// noteOutcome records the result of an upkeep, and schedules the next.
func (s *publishState) noteOutcome(now time.Time, err error) {
	s.Checked, s.Waiting = now, errors.Is(err, errNotVisible)
	if err != nil {
		s.Failures++
		s.Problem = err.Error()
		s.Next = now.Add(upkeepBackoff.After(s.Failures))
		return
	}
	s.Problem, s.Failures, s.Next = "", 0, now.Add(upkeepPeriod)
	for _, since := range s.Visible {
		if settled := since.Add(settleTime); settled.Before(s.Next) {
			s.Next = settled
		}
	}
}

// ageKeys deletes the retired keys whose mail has arrived, and generates a successor for each
// active key that is old enough.
func (p *publisher) ageKeys(ctx context.Context) error {
	z, domain, now := p.zones, p.state.Domain, p.zones.Now()
	if !z.Store.MayExpire() {
		return nil
	}
	keys, err := z.Store.DKIMKeys(ctx, domain)
	if err != nil {
		return err
	}
	life := time.Duration(p.state.RotateDays) * 24 * time.Hour
	for _, k := range keys {
		succeeds := func(next storage.DKIMKey) bool {
			return next.State == storage.DKIMNext && next.Algorithm() == k.Algorithm()
		}
		switch {
		case k.State == storage.DKIMRetired && !shownKey(k).inTransit(now):
			err = z.Store.RemoveDKIMKey(ctx, domain, k.Selector)
		case k.State == storage.DKIMActive && life > 0 && now.Sub(k.Changed) >= life &&
			!slices.ContainsFunc(keys, succeeds):
			_, err = z.addDKIMKey(ctx, domain, k.Algorithm() == "ed25519-sha256", storage.DKIMNext)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// publishUnattended applies the part of the plan that needs no administrator.
func (p *publisher) publishUnattended(ctx context.Context) error {
	plan, err := p.zones.plan(ctx, p.state, nil)
	if err != nil {
		return err
	}
	plan.steps = slices.DeleteFunc(plan.steps, func(s Step) bool { return !s.unattended })
	if err := p.carryOut(ctx, plan); err != nil {
		return err
	}
	for _, s := range plan.steps {
		if s.Action == actionKeep && strings.Contains(s.Name, "._domainkey.") {
			return fmt.Errorf("the name of a DKIM key is taken by the record %s", s.record)
		}
	}
	return nil
}

// activateVisible signs with each next key that all name servers have had for settleTime.
func (p *publisher) activateVisible(ctx context.Context) (waiting error) {
	z, domain := p.zones, p.state.Domain
	keys, err := z.Store.DKIMKeys(ctx, domain)
	if err != nil {
		return err
	}
	before := p.state.Visible
	p.state.Visible = map[string]time.Time{}
	for _, k := range keys {
		if k.State != storage.DKIMNext {
			continue
		}
		if err := z.keyIsVisible(ctx, k); err != nil {
			waiting = fmt.Errorf("%w: %w", errNotVisible, err)
			continue
		}
		since, seen := before[k.Selector]
		if !seen {
			since = z.Now()
		}
		if z.Now().Sub(since) < settleTime {
			p.state.Visible[k.Selector] = since
			continue
		}
		if err := z.Store.ActivateDKIMKey(ctx, domain, k.Selector); err != nil {
			return err
		}
		z.Log.Info("signing with a new DKIM key", "domain", domain, "selector", k.Selector)
	}
	return waiting
}

func (z *Zones) keyIsVisible(ctx context.Context, k storage.DKIMKey) error {
	provider, found, err := z.providers().For(ctx, k.Name())
	if err != nil {
		return err
	}
	if !found {
		return errNoProvider(k.Name())
	}
	return provider.Visible(ctx, dnsprovider.Record{Name: k.Name(), Type: "TXT", Value: k.Record()})
}
