package sites

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"trivet/hosting"
	"trivet/internal/app/workers"
	"trivet/internal/feature/level"
	"trivet/node/control"
	"trivet/storage"
)

// siteLevel is the feature level of a site, which its owners see and change on its page.
type siteLevel struct {
	Name  string `json:"name"`
	Level int    `json:"level"`
}

func (s *Service) showLevel(ctx context.Context, in control.Named) (siteLevel, error) {
	if _, err := s.Authorize(ctx, in.Name, storage.SiteViewer); err != nil {
		return siteLevel{}, err
	}

	p, err := s.Store.Levels.Get(ctx, level.Site(in.Name))
	return siteLevel{in.Name, p.Level}, err
}

func (s *Service) setLevel(ctx context.Context, in siteLevel) (*storage.Site, error) {
	if _, err := s.Authorize(ctx, in.Name, storage.SiteOwner); err != nil {
		return nil, err
	}
	return s.changed(ctx, in.Name, s.Store.Levels.Set(ctx, level.Site(in.Name), in.Level))
}

// precedesWorkerd reports whether an environment has a level below [workers.WorkerdLevel]. If the
// site's level is unknown, the Worker that last ran there tells, or else that of another environment.
func (s *Service) precedesWorkerd(ctx context.Context, site *storage.Site, environment string) (bool, error) {
	p, err := s.Store.Levels.Get(ctx, level.Site(site.Name))
	if err != nil || p.Level != level.Unknown {
		return p.Level < workers.WorkerdLevel, err
	}

	for _, name := range []string{environment, storage.Production, storage.Staging} {
		m, err := s.lastWorker(ctx, site, name)
		if err != nil {
			return false, notDeployed(fmt.Errorf("the site's level is unknown, and an earlier deployment "+
				"cannot be read: %w; choose a level with 'trivet level set'", err))
		}
		if m != nil {
			return !m.Workerd, nil
		}
	}
	return false, nil
}

// lastWorker returns the manifest of the Worker that an environment has served last, or nil.
func (s *Service) lastWorker(ctx context.Context, site *storage.Site, environment string) (*workers.Manifest, error) {
	e := site.Environment(environment)
	if e == nil {
		return nil, nil
	}

	for _, r := range e.Releases {
		d, err := s.Server.Load(ctx, site, r.Deployment)
		if err != nil {
			return nil, err
		}
		if d.App != "" && d.Manifest != nil {
			return d.Manifest, nil
		}
	}
	return nil, nil
}

// keepLevel gives an uploaded Worker the behaviour of the site's level. Projects are packed without
// knowing the site, and so ask for the newest.
func (s *Service) keepLevel(
	ctx context.Context, site *storage.Site, environment string, d *hosting.Deployment, source *upload,
) error {
	if !d.Manifest.AsWorkerd() {
		return nil
	}
	earlier, err := s.precedesWorkerd(ctx, site, environment)
	if err != nil || !earlier {
		return err
	}
	if bytes.Contains(source.Program, []byte("\x00"+workers.ScriptMark)) { // the code follows its source map
		return notDeployed(fmt.Errorf("the Worker has no default export, and %s", keptLevel(site)))
	}

	d.Manifest.Workerd = false
	d.Manifest.Notes = append(d.Manifest.Notes, keptLevel(site))
	source.Manifest, err = json.Marshal(d.Manifest)
	return err
}

// checkLevel refuses to promote a deployment that was made for a higher level than its target has.
func (s *Service) checkLevel(ctx context.Context, to Switch) error {
	if to.Rollback || !to.Deployment.Manifest.AsWorkerd() {
		return nil
	}
	earlier, err := s.precedesWorkerd(ctx, to.Site, to.Environment.Name)
	if err != nil || !earlier {
		return err
	}
	return notDeployed(fmt.Errorf("deployment %d behaves as at Cloudflare, so deploy its source to %s instead: %s",
		to.Deployment.Number, to.Environment.Name, keptLevel(to.Site)))
}

func keptLevel(site *storage.Site) string {
	return fmt.Sprintf("the site keeps the D1 values, headers and globals of an earlier release; for Cloudflare's, "+
		"raise its level in its settings or with 'trivet level set site %s %d', and deploy again",
		site.Name, workers.WorkerdLevel)
}
