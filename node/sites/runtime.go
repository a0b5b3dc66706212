package sites

import (
	"context"
	"errors"
	"io/fs"
	"net/http"

	"trivet/hosting"
	"trivet/storage"
)

// BuildFolder is where the results of [Runtime.Build] are in a deployment. No upload can write
// there, and nothing there is served.
const BuildFolder = ".build/"

// Runtime runs the applications of deployments.
type Runtime interface {
	// Build is called for an upload with an application, before any of it is stored: d.Stored has
	// only the paths, whose contents are in source. It returns more files, by name.
	Build(ctx context.Context, d *hosting.Deployment, source fs.FS) (map[string][]byte, error)
	// Prepare is called before every switch, with or without an application. An error prevents the
	// switch; notes are shown to who asked for it.
	Prepare(ctx context.Context, s Switch) (notes []string, err error)
	// Serve answers a request that the rules have let in. The visit has the files and the log.
	Serve(w http.ResponseWriter, r *http.Request, v *hosting.Visit)
	// ClearTraces is called with [Service.ClearLogs].
	ClearTraces()
}

// Migrator is a [Runtime] whose Prepare commits an environment to a switch.
type Migrator interface {
	// FinishSwitch makes such a switch, if it is still outstanding. It precedes every request.
	FinishSwitch(ctx context.Context, site *storage.Site, environment string) error
}

// Switch is a deployment that an environment is about to show.
type Switch struct {
	Site        *storage.Site
	Environment *storage.SiteEnvironment
	Deployment  *hosting.Deployment
	Rollback    bool
}

var errNoRuntime = errors.New("this node cannot run applications")

func (s *Service) build(
	ctx context.Context, d *hosting.Deployment, source fs.FS,
) (map[string][]byte, error) {
	switch {
	case d.App == "":
		return nil, nil
	case s.Runtime == nil:
		return nil, invalid("deploy "+d.App, errNoRuntime)
	}
	return s.Runtime.Build(ctx, d, source)
}

func (s *Service) prepare(ctx context.Context, to Switch) ([]string, error) {
	if s.Runtime == nil {
		return nil, nil
	}
	return s.Runtime.Prepare(ctx, to)
}

func (s *Service) finishSwitch(ctx context.Context, site *storage.Site, environment string) error {
	if m, is := s.Runtime.(Migrator); is {
		return m.FinishSwitch(ctx, site, environment)
	}
	return nil
}

func (s *Service) serveApp(w http.ResponseWriter, r *http.Request, v *hosting.Visit) {
	if s.Runtime == nil {
		http.Error(w, errNoRuntime.Error(), http.StatusNotImplemented)
		return
	}
	s.Runtime.Serve(w, r, v)
}
