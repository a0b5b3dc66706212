package sites

import (
	"context"
	"errors"
	"io/fs"
	"net/http"

	"trivet/hosting"
	"trivet/internal/app/workers"
	"trivet/node/control"
	"trivet/storage"
)

// BuildFolder is the folder of a deployment that holds the output of [Runtime.Build]. Uploads
// cannot write to it and it is never served.
const BuildFolder = ".build/"

// Runtime runs the applications of deployments.
type Runtime interface {
	// Build is called for an upload of source, before anything is stored: d.Stored has
	// only the paths, and source has the contents. It returns additional files by name.
	Build(ctx context.Context, d *hosting.Deployment, source fs.FS) (map[string][]byte, error)
	// Prepare is called before every switch, with or without an application. An error prevents the
	// switch; notes are shown to the user.
	Prepare(ctx context.Context, s Switch) (notes []string, err error)
	// Serve handles a request that has passed the rules. The visit provides the files and the log.
	Serve(w http.ResponseWriter, r *http.Request, v *hosting.Visit)
	// ClearTraces discards all traces. [Service.ClearLogs] calls it.
	ClearTraces()
	// FinishSwitch completes a switch that Prepare has made irreversible, if it is still pending. It is
	// called before every request.
	FinishSwitch(ctx context.Context, site *storage.Site, environment string) error
	// Bundle returns the program of a Workers project, and those of the named files that it has read.
	Bundle(
		ctx context.Context, files fs.FS, names []string, entry string, b workers.Bundling,
	) (program []byte, sources []string, err error)
}

// Switch describes a deployment that is about to become an environment's current one.
type Switch struct {
	Site        *storage.Site
	Environment *storage.SiteEnvironment
	Deployment  *hosting.Deployment
	Rollback    bool

	opens bool // the request lets it admit more visitors
}

var errNoRuntime = errors.New("this node cannot run applications")

func (s *Service) build(
	ctx context.Context, d *hosting.Deployment, source *upload,
) (map[string][]byte, error) {
	switch {
	case d.App == "":
		return nil, nil
	case s.Runtime == nil:
		return nil, control.Invalid("deploy "+d.App, "%w", errNoRuntime)
	case len(source.Program) > 0:
		return map[string][]byte{workers.Program: source.Program}, nil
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
	if s.Runtime == nil {
		return nil
	}
	return s.Runtime.FinishSwitch(ctx, site, environment)
}

func (s *Service) serveApp(w http.ResponseWriter, r *http.Request, v *hosting.Visit) {
	if s.Runtime == nil {
		http.Error(w, errNoRuntime.Error(), http.StatusNotImplemented)
		return
	}
	s.Runtime.Serve(w, r, v)
}
