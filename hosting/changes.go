package hosting

import (
	"context"
	"slices"
	"strings"

	"trivet/hosting/rules"
	"trivet/storage"
)

// Change is a way in which an environment behaves differently than under an earlier release.
type Change struct {
	Site, Environment string
	// Kind selects the messages sites.finding-KIND and sites.finding-KIND-advice.
	Kind  string
	Names []string // the files or host names concerned
	// Harmless means that the owner probably has nothing to do.
	Harmless bool
}

// Changes examines the current deployments of all sites. It needs no running node.
func Changes(ctx context.Context, store *storage.Store) ([]Change, error) {
	catalogue, err := store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	var all []Change
	for _, site := range catalogue.Sites {
		for _, e := range site.Environments {
			report := func(kind string, names []string, harmless bool) {
				if len(names) > 0 {
					all = append(all, Change{site.Name, e.Name, kind, names, harmless})
				}
			}
			d, err := loadDeployment(ctx, store, site, e.Current().Deployment)
			if err != nil {
				report("unreadable", []string{err.Error()}, false)
				continue
			}
			report("withheld", d.withheld, d.Refusal == nil)
			report("unguarded", d.formerlyGuarded(ctx, store, site, e), false)
			report("form-recipient", d.formsWithoutRecipient(ctx, store), false)
			report("host-redirects", d.redirectedHosts(e), true)
			if required := d.requiresLogin(site, e); required || d.App != "" {
				report("wildcard-login", wildcardsWithoutLogin(catalogue, e), !required)
			}
		}
	}
	return all, nil
}

// formsWithoutRecipient returns the forms whose address leads to nobody, each with that address.
func (d *Deployment) formsWithoutRecipient(ctx context.Context, store *storage.Store) (forms []string) {
	for _, f := range d.Config.Forms {
		if to, err := store.Resolve(ctx, f.Mail); err == nil && !to.Known() {
			forms = append(forms, f.Path+" ("+f.Mail+")")
		}
	}
	return forms
}

// formerlyGuarded returns the files that bypass the application only since a deployment of the
// environment made wrangler's default apply.
func (d *Deployment) formerlyGuarded(
	ctx context.Context, store *storage.Store, site *storage.Site, e *storage.SiteEnvironment,
) []string {
	if !d.assetsFirstByDefault() {
		return nil
	}
	for _, r := range e.Releases {
		old, err := loadDeployment(ctx, store, site, r.Deployment)
		if err == nil && !old.assetsFirstByDefault() {
			return d.exposedByDefault(old)
		}
	}
	return nil
}

// redirectedHosts returns the origins, other than the main one, for which _redirects has lines.
func (d *Deployment) redirectedHosts(e *storage.SiteEnvironment) (origins []string) {
	for i, host := range e.Hosts {
		if i > 0 && d.redirects.OfHost(host) != nil {
			origins = append(origins, "https://"+host)
		}
		if d.redirects.OfHost("http://"+host) != nil {
			origins = append(origins, "http://"+host)
		}
	}
	return origins
}

func (d *Deployment) requiresLogin(site *storage.Site, e *storage.SiteEnvironment) bool {
	own, err := rules.Parse([]byte(site.Rules))
	return !e.Public || hasAudience(d.Config.Rules) || err == nil && hasAudience(own.Rules)
}

// wildcardsWithoutLogin returns an environment's wildcards under which no name is listed for logins.
func wildcardsWithoutLogin(c *storage.SiteCatalogue, e *storage.SiteEnvironment) (wildcards []string) {
	for _, host := range e.Hosts {
		covered := func(name string) bool { return name == host || wildcardOver(name) == host }
		if strings.HasPrefix(host, "*") && !slices.ContainsFunc(List(c, SettingLoginNames), covered) {
			wildcards = append(wildcards, host)
		}
	}
	return wildcards
}
