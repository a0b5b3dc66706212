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
	"trivet/internal/app/workers"
	"trivet/node/sites"
	"trivet/storage"
)

// Build implements [sites.Runtime].
func (s *Service) Build(
	ctx context.Context, d *hosting.Deployment, source fs.FS,
) (map[string][]byte, error) {
	names := slices.Collect(maps.Keys(d.Stored))
	program, _, err := s.Bundle(ctx, source, names, d.App, workers.Bundling{})
	return map[string][]byte{workers.Program: program}, err
}

// Bundle builds a program in the sandbox, and returns it with the names of the files that it read.
func (s *Service) Bundle(
	ctx context.Context, source fs.FS, names []string, entry string, b workers.Bundling,
) (program []byte, read []string, err error) {
	program, err = s.pool.Build(ctx, app.Sources{Entry: entry, Names: names, Bundling: b,
		Read: func(name string) ([]byte, error) {
			read = append(read, name)
			if info, err := fs.Stat(source, name); err == nil && uint64(info.Size()) > app.MaxSource {
				return nil, fmt.Errorf("%s is larger than %d MiB", name, app.MaxSource>>20)
			}
			return fs.ReadFile(source, name)
		},
	})
	if err != nil {
		return nil, nil, notDeployed(err)
	}
	return program, read, nil
}

// Prepare implements [sites.Runtime]. If the program fails to start, no migrations are run.
func (s *Service) Prepare(ctx context.Context, to sites.Switch) ([]string, error) {
	e := s.environment(to.Site, to.Environment.Name)
	if refusal := to.Deployment.Manifest.For(e.key.Name).Refusal; refusal != "" {
		return nil, notDeployed(errors.New(refusal))
	}
	if err := e.storeCrons(ctx, to); err != nil {
		return nil, err
	}
	if to.Rollback {
		return e.migrationsKept(ctx, to), nil
	}
	var warnings []string
	if to.Deployment.App != "" {
		runner, err := e.runnerFor(ctx, to.Deployment)
		if err != nil {
			return nil, err
		}
		if err := runner.Start(ctx); err != nil {
			return nil, notDeployed(err)
		}
		warnings = append(missingModules(runner.Program), missingGlobals(runner.Program)...)
		warnings = append(warnings, e.prepareDB(ctx, to, runner.Program)...)
	}
	changes, err := e.prepareD1(ctx, to)
	if err != nil {
		return nil, err
	}
	notes, err := e.migrate(ctx, to.Deployment)
	return slices.Concat(notes, e.migrationsKept(ctx, to), changes, warnings), err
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
