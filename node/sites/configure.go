package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"trivet/hosting/sitelog"
	"trivet/storage"
)

func (s *Service) configure(ctx context.Context, in Setup) (*description, error) {
	// A follower that is behind would compare the new rules with outdated ones.
	if err := s.ReadBarrier(ctx); err != nil {
		return nil, err
	}

	site, err := s.Authorize(ctx, in.Name, storage.SiteOwner)
	if err == nil {
		err = cmp.Or(CheckEnvironment(&in.Environment), s.checkSetup(ctx, in))
	}
	if err == nil && len(in.Hosts) == 0 {
		site, err = s.WithEnvironment(ctx, site, in.Environment)
	}
	if err != nil {
		return nil, err
	}

	warnings, err := s.storeChange(ctx, site, storage.SiteChange{Site: site.ID,
		Rules: in.Rules, Environment: in.Environment, Hosts: in.Hosts, Public: in.Public})
	if err == nil && in.Environment == storage.Production && len(in.Hosts) > 0 {
		warnings = append(warnings, s.moveDerivedHosts(ctx, site, in.Hosts[0])...)
	}

	site, err = s.changed(ctx, in.Name, err)
	if err != nil {
		return nil, err
	}
	return s.describe(ctx, site, warnings...), nil
}

// storeChange changes a site's settings. It logs and returns the ways in which that widens access.
func (s *Service) storeChange(
	ctx context.Context, site *storage.Site, change storage.SiteChange,
) (warnings []string, _ error) {
	wider := map[string][]string{}
	for _, e := range site.Environments {
		wider[e.Name] = s.Server.CheckChange(ctx, e.Name, change)
	}

	if err := s.Store.Sites.Configure(ctx, change); err != nil {
		return nil, err
	}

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

// moveDerivedHosts lets the environments that have only their default name follow production's new
// name, main. A failure is a warning, because production has moved already.
func (s *Service) moveDerivedHosts(ctx context.Context, old *storage.Site, main string) (warnings []string) {
	for _, e := range old.Environments[1:] {
		from := derivedHost(old.Environments[0].Hosts[0], e.Name)
		to := derivedHost(main, e.Name)
		if from == to || !slices.Equal(e.Hosts, []string{from}) {
			continue
		}

		wider, err := s.setHost(ctx, old, e.Name, to)
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("%s could not move to %s: %v; choose its name with "+
				"'trivet site set %s --on %[1]s --host NAME'", e.Name, to, err, old.Name))
			continue
		}

		warnings = append(warnings, fmt.Sprintf("%s has moved to %s; point that name at this server in the DNS", e.Name, to))
		warnings = append(warnings, wider...)
	}
	return warnings
}

// setHost gives an environment a single host name, and creates the environment if necessary.
func (s *Service) setHost(
	ctx context.Context, site *storage.Site, environment, host string,
) (warnings []string, _ error) {
	hosts := []string{host}
	if err := s.checkHosts(ctx, hosts); err != nil {
		return nil, err
	}
	return s.storeChange(ctx, site, storage.SiteChange{Site: site.ID, Environment: environment, Hosts: hosts})
}
