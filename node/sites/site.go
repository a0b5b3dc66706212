package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/hosting"
	"trivet/hosting/rules"
	"trivet/internal/base/opening"
	"trivet/node/control"
	"trivet/storage"
)

// Setup describes a new site or a change to one. In a change, omitted fields stay unchanged.
type Setup struct {
	Name        string   `json:"name"`
	Rules       *string  `json:"rules,omitempty"`
	Environment string   `json:"environment,omitempty"` // the environment that Hosts and Public apply to; empty: production
	Hosts       []string `json:"hosts,omitempty"`
	Public      *bool    `json:"public,omitempty"`
	// KeepClosed adds to Rules the restrictions that they would drop, unless it is false.
	KeepClosed *bool `json:"keep_closed,omitempty"`
}

func (s *Service) list(ctx context.Context, _ control.Nothing) ([]*storage.Site, error) {
	all, err := s.Store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	actor, err := s.Actor(ctx)
	var visible []*storage.Site
	for _, site := range all.Sites {
		if site.RoleOf(actor) != "" {
			visible = append(visible, s.redacted(ctx, site))
		}
	}
	return visible, err
}

func (s *Service) show(ctx context.Context, in control.Named) (*description, error) {
	site, err := s.Authorize(ctx, in.Name, storage.SiteViewer)
	if err != nil {
		return nil, err
	}
	return s.describe(ctx, s.redacted(ctx, site)), nil
}

// description is a site as commands and pages show it.
type description struct {
	storage.Site
	Access   map[string]string `json:"access"` // by environment; see [hosting.Server.Access]
	Warnings []string          `json:"warnings,omitempty"`
	opening.Result
}

func (s *Service) describe(ctx context.Context, site *storage.Site, warnings ...string) *description {
	d := &description{Site: *site, Access: map[string]string{}, Warnings: warnings}
	for _, e := range site.Environments {
		d.Access[e.Name] = s.Server.Access(ctx, site, e.Name)
	}
	return d
}

// redacted returns a copy of a site, without its rules unless the caller is an administrator. The
// rules may contain an upstream's password.
func (s *Service) redacted(ctx context.Context, site *storage.Site) *storage.Site {
	shown := *site
	if s.requireAdministrator(ctx, "read rules") != nil {
		shown.Rules = ""
	}
	return &shown
}

// changed returns err if it is not nil, and otherwise the site once the change has reached all
// nodes.
func (s *Service) changed(ctx context.Context, name string, err error) (*storage.Site, error) {
	if err := s.Spread(ctx, err); err != nil {
		return nil, err
	}
	site, err := s.Store.Sites.ByName(ctx, name)
	if err != nil {
		return nil, err
	}
	return s.redacted(ctx, site), nil
}

// added is a new site.
type added struct {
	storage.Site
	Warnings []string `json:"warnings,omitempty"`
}

// warnings returns what keeps this node from using rules that have passed [Service.checkSetup].
func (in Setup) warnings() []string {
	if in.Rules == nil {
		return nil
	}
	config, err := rules.Parse([]byte(*in.Rules))
	if err != nil {
		return []string{err.Error()}
	}
	return deniedPaths(config.Rules)
}

func (s *Service) add(ctx context.Context, in Setup) (*added, error) {
	in.Rules = cmp.Or(in.Rules, new(""))
	if err := s.checkSetup(ctx, in); err != nil {
		return nil, err
	}
	if _, err := s.LoginKey(ctx); err != nil { // create it now, not during a visitor's request
		return nil, err
	}

	site, err := s.changed(ctx, in.Name, s.Store.Sites.Create(ctx, in.Name, in.Hosts, *in.Rules))
	if err != nil {
		return nil, err
	}
	return &added{*site, in.warnings()}, nil
}

// checkSetup requires an administrator for host names and rules, validates them, and canonicalises
// the names.
func (s *Service) checkSetup(ctx context.Context, in Setup) error {
	if in.Rules == nil && len(in.Hosts) == 0 {
		return nil
	}
	if err := s.requireAdministrator(ctx, "set host names or rules"); err != nil {
		return err
	}
	if err := s.checkHosts(ctx, in.Hosts); err != nil || in.Rules == nil {
		return err
	}
	config, err := rules.ParseShared([]byte(*in.Rules))
	if err != nil {
		return control.Invalid("read the rules", "%w", err)
	}
	return s.upstreams.checkUpstreams(ctx, config.Rules, true)
}

// checkHosts canonicalises host names and rejects the webmail's, where a site's scripts could read
// mail.
func (s *Service) checkHosts(ctx context.Context, hosts []string) error {
	all, err := s.Store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}
	for i := range hosts {
		name, wildcard := strings.CutPrefix(hosts[i], "*.")
		if hosts[i], err = storage.CanonicalDomain(name); err != nil {
			return err
		}
		if wildcard {
			hosts[i] = "*." + hosts[i]
		}
		if hosting.Reserved(all, hosts[i]) || s.isNode(hosts[i]) {
			return control.Invalid("host name "+hosts[i],
				"this host name belongs to the mail server; choose one such as www.example.org")
		}
	}
	return nil
}

// hostPrefixes holds the prefixes that derive an environment's default host name from production's.
var hostPrefixes = map[string]string{storage.Staging: "staging.", storage.Development: "dev."}

// derivedHost returns an environment's default host name, given production's first name.
func derivedHost(main, environment string) string {
	domain := strings.TrimPrefix(main, "*.")
	return strings.TrimSuffix(main, domain) + hostPrefixes[environment] + domain
}

// CheckEnvironment rejects an unknown environment name, and replaces an empty one with production.
func CheckEnvironment(name *string) error {
	*name = cmp.Or(*name, storage.Production)
	if !slices.Contains([]string{storage.Production, storage.Staging, storage.Development}, *name) {
		return control.Invalid(fmt.Sprintf("environment %.50q", *name),
			"use production, staging or development")
	}
	return nil
}

// WithEnvironment returns the site's current state, after creating the named environment if
// necessary.
func (s *Service) WithEnvironment(
	ctx context.Context, site *storage.Site, name string,
) (_ *storage.Site, err error) {
	if site.Environment(name) == nil {
		hosts := []string{derivedHost(site.Environments[0].Hosts[0], name)}
		if err = s.checkHosts(ctx, hosts); err == nil {
			err = s.Store.Sites.Configure(ctx,
				storage.SiteChange{Site: site.ID, Environment: name, Hosts: hosts})
		}
	}
	if err != nil {
		return nil, err
	}
	now, err := s.Store.Sites.ByName(ctx, site.Name)
	if err == nil && now.ID != site.ID {
		return nil, control.Invalid("site "+site.Name, "the site was removed meanwhile")
	}
	return now, err
}
