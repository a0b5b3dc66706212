package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"trivet/hosting/rules"
	"trivet/hosting/sitelog"
	"trivet/internal/base/opening"
	"trivet/internal/base/partial"
	"trivet/node/control"
	"trivet/storage"
)

func (s *Service) configure(ctx context.Context, in Setup) (*description, error) {
	site, err := s.Authorize(ctx, in.Name, storage.SiteOwner)
	if err == nil && partial.Omits(ctx, "rules") && in.Rules != nil {
		*in.Rules, err = mergeShortRules(ctx, site, *in.Rules)
	}
	if err == nil {
		err = cmp.Or(CheckEnvironment(&in.Environment), s.checkSetup(ctx, in))
	}
	if err == nil && len(in.Hosts) == 0 {
		site, err = s.WithEnvironment(ctx, site, in.Environment)
	}
	if err != nil {
		return nil, err
	}

	ctx, log := opening.Collect(ctx)
	warnings, err := s.storeChange(ctx, site, keepsClosed(in.KeepClosed), storage.SiteChange{Site: site.ID,
		Rules: in.Rules, Environment: in.Environment, Hosts: in.Hosts, Public: in.Public})
	if err == nil && in.Environment == storage.Production && len(in.Hosts) > 0 {
		warnings = append(warnings, outdatedHosts(site, in.Hosts[0])...)
	}

	site, err = s.changed(ctx, in.Name, err)
	if err != nil {
		return nil, err
	}

	described := s.describe(ctx, site, append(warnings, in.warnings()...)...)
	described.Kept = log.Result().Kept // the warnings name what opens
	return described, nil
}

// shortRule holds the part of a rule that --proxy and --allow set.
type shortRule struct{ Proxy, Allow []string }

func parseShortRule(text string) (_ shortRule, ok bool) {
	var file struct{ Rule []shortRule }
	err := toml.NewDecoder(strings.NewReader(text)).DisallowUnknownFields().Decode(&file)
	if err != nil || len(file.Rule) == 0 {
		return shortRule{}, err == nil
	}
	return file.Rule[0], len(file.Rule) == 1
}

// mergeShortRules keeps the one of --proxy and --allow that a request omits. It refuses to replace rules
// that say more, because the rest would be lost.
func mergeShortRules(ctx context.Context, site *storage.Site, text string) (string, error) {
	stored, short := parseShortRule(site.Rules)
	wanted, valid := parseShortRule(text)
	if !short || !valid {
		return "", control.Invalid("", "the rules of %s say more than --proxy and --allow can; change them with --rules", site.Name)
	}

	partial.Keep(ctx, "proxy", &wanted.Proxy, stored.Proxy)
	partial.Keep(ctx, "allow", &wanted.Allow, stored.Allow)
	return rules.ForAll(wanted.Proxy, wanted.Allow), nil
}

// storeChange changes a site's settings. It logs and returns the ways in which that widens access.
func (s *Service) storeChange(
	ctx context.Context, site *storage.Site, keepClosed bool, change storage.SiteChange,
) (warnings []string, _ error) {
	wider := map[string][]string{}
	var opens []opening.Item
	var keep bool
	err := s.Dispatcher.Edit(ctx, func(ctx context.Context) (err error) {
		change := change
		opens = s.opensOf(ctx, site, change)
		if keep, err = s.decideChange(ctx, site, &change, keepClosed, opens); err != nil {
			return err
		}

		for _, e := range site.Environments {
			wider[e.Name] = s.Server.CheckChange(ctx, e.Name, change)
		}
		return s.Store.Sites.Configure(ctx, change)
	})
	if err != nil {
		return nil, err
	}

	opening.Record(ctx, opens, keep)
	for _, e := range site.Environments {
		s.logWarnings(site, e.Name, wider[e.Name])
		for _, note := range wider[e.Name] {
			warnings = append(warnings, e.Name+": "+note)
		}
	}
	return warnings, nil
}

func (s *Service) logWarnings(site *storage.Site, environment string, warnings []string) {
	for _, text := range warnings {
		s.LogOf(site.ID).Add(sitelog.Entry{Environment: environment, Level: sitelog.Warn, Text: text})
	}
}

// outdatedHosts warns of the environments whose name was derived from production's, which changes to
// main. They keep their names, because links, scripts and DNS records use those.
func outdatedHosts(old *storage.Site, main string) (warnings []string) {
	for _, e := range old.Environments[1:] {
		from := derivedHost(old.Environments[0].Hosts[0], e.Name)
		to := derivedHost(main, e.Name)
		if from != to && slices.Equal(e.Hosts, []string{from}) {
			warnings = append(warnings, fmt.Sprintf("%s stays at %s; to move it, run "+
				"'trivet site set %s --on %[1]s --host %[4]s'", e.Name, from, old.Name, to))
		}
	}
	return warnings
}
