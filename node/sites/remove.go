package sites

import (
	"cmp"
	"context"

	"trivet/hosting"
	"trivet/internal/storage/removal"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
)

// RestoreRemoved is the operation that undoes the removal of a site.
var RestoreRemoved = control.Spec[manage.Restore, removal.Report]{Name: "site.restore",
	Args: "NAME", Summary: "Restore a site that was removed in the last week"}

func (s *Service) remove(ctx context.Context, in control.Named) (control.Removed, error) {
	out := control.Removed{Removed: in.Name}
	site, err := s.Authorize(ctx, in.Name, storage.SiteOwner)
	if err := cmp.Or(err, s.requireAdministrator(ctx, "remove a site")); err != nil {
		return out, err
	}
	if err := s.Store.Sites.SetSetting(ctx, hosting.SettingHadSites, "yes"); err != nil {
		return out, err
	}
	if err := s.Spread(ctx, s.Store.Sites.Remove(ctx, site.ID)); err != nil {
		return out, err
	}
	r, err := s.Store.Removals.Find(ctx, removal.Site, site.Name, site.ID)
	err = out.SetKept(r.Until, err)
	return out, err
}

func (r restorer) restoreRemoved(ctx context.Context, in manage.Restore) (out removal.Report, err error) {
	s := r.sites
	if err := s.requireAdministrator(ctx, "restore a site"); err != nil {
		return out, err
	}
	found, err := s.Store.Removals.Find(ctx, removal.Site, in.Name, in.ID)
	if err != nil {
		return out, err
	}
	hosts, err := s.Store.Removals.Texts(ctx, found.ID, "site_host", "name")
	if err != nil {
		return out, err
	}
	for _, host := range hosts {
		if err := s.checkHosts(ctx, []string{host}); storage.KindOf(err) == storage.KindInvalid {
			return out, &storage.Error{Op: "restore site " + in.Name, Kind: storage.KindExists,
				Hint: "its host name " + host + " now belongs to the mail server; see 'trivet site settings'"}
		} else if err != nil {
			return out, err
		}
	}
	out, err = s.Store.Removals.Restore(ctx, found.ID, "")
	return out, s.Spread(ctx, err)
}
