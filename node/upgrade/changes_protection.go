package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/hosting"
	"trivet/internal/feature/encryption"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/storage"
)

// protection names what 0.7.0 opened unasked, and now stays closed.
func (t *trial) protection(ctx context.Context, original datadir.Dir) error {
	if control.NewClient(original).Ask(ctx, control.OpRelease, control.Nothing{}, &control.Release{}) == nil {
		return nil // only later releases answer
	}

	if encryption.InEffect(string(original)) {
		t.lines = append(t.lines, "this node is encrypted: 'cluster join' and 'restore' now need a master key, or --plain")
	}

	catalogue, err := t.store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}

	var public []string
	for _, site := range catalogue.Sites {
		closed, err := hosting.ClosedIn(ctx, t.store, site)
		if err != nil { // [trial.sites] names it
			continue
		}

		t.closedSite(site, closed)
		if closed.Public {
			public = append(public, site.Name)
		}
	}

	if public != nil {
		t.lines = append(t.lines, fmt.Sprintf("the deployments of these sites ignored any .htaccess, and stay public: %.2000s; "+
			"if a site's source has such a file, deploy it again after the upgrade", strings.Join(slices.Sorted(slices.Values(public)), ", ")))
	}
	return nil
}

func (t *trial) closedSite(site *storage.Site, closed hosting.Closed) {
	if closed.ByRules {
		t.lines = append(t.lines, fmt.Sprintf("site %s has restrictions, which a deployment or new rules no longer lift; "+
			"a script that opens it on purpose needs --keep-closed=false", site.Name))
	}
	if closed.ByHtaccess != nil {
		t.lines = append(t.lines, fmt.Sprintf("site %s answers 403 where an .htaccess restricts access: %.2000s; "+
			"to serve such a path, add a rule for it", site.Name, strings.Join(closed.ByHtaccess, ", ")))
	}
}
