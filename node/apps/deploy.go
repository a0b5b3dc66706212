package apps

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"trivet/app"
	"trivet/hosting"
	"trivet/node/sites"
	"trivet/storage"
)

// programFile is the name of the build output, which all environments and nodes run.
const programFile = "program"

// Build implements [sites.Runtime].
func (s *Service) Build(
	ctx context.Context, d *hosting.Deployment, source fs.FS,
) (map[string][]byte, error) {
	program, err := s.pool.Build(ctx, app.Sources{
		Entry: d.App,
		Names: slices.Collect(maps.Keys(d.Stored)),
		Read: func(name string) ([]byte, error) {
			if info, err := fs.Stat(source, name); err == nil && info.Size() > app.MaxSource {
				return nil, fmt.Errorf("%s is larger than %d MiB", name, app.MaxSource>>20)
			}
			return fs.ReadFile(source, name)
		},
	})
	if err != nil {
		return nil, notDeployed(err)
	}
	return map[string][]byte{programFile: program}, nil
}

// Prepare implements [sites.Runtime]. If the program fails to start, no migrations are run.
func (s *Service) Prepare(ctx context.Context, to sites.Switch) ([]string, error) {
	e := s.environment(to.Site, to.Environment.Name)
	if to.Rollback {
		return e.migrationsKept(ctx, to), nil
	}
	if to.Deployment.App != "" {
		runner, err := e.runnerFor(ctx, to.Deployment)
		if err != nil {
			return nil, err
		}
		if err := runner.Start(ctx); err != nil {
			return nil, notDeployed(err)
		}
	}
	notes, err := e.migrate(ctx, to.Deployment)
	return append(notes, e.migrationsKept(ctx, to)...), err
}

func notDeployed(cause error) error {
	failure := &storage.Error{Op: "nothing was deployed", Kind: storage.KindInvalid, Err: cause}
	if errors.Is(cause, app.ErrUnavailable) {
		failure.Kind = storage.KindUnavailable
	}
	return failure
}

func (s *Service) readFile(
	ctx context.Context, d *hosting.Deployment, path string,
) ([]byte, error) {
	return s.store.Sites.Read(ctx, d.Stored[path], 0, d.Stored[path].Size)
}
