package apps

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"trivet/app"
	"trivet/app/child/builtin"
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
		warnings = missingModules(runner.Program)
	}
	notes, err := e.migrate(ctx, to.Deployment)
	return slices.Concat(notes, e.migrationsKept(ctx, to), warnings), err
}

// nodeImport matches what the bundler writes for an import of one of Node's modules.
var nodeImport = regexp.MustCompile(`exports = process\.getBuiltinModule\("(node:[\w/]+)"\)`)

// missingModules returns a note if a program imports modules of Node that the runtime lacks.
func missingModules(program []byte) []string {
	var names []string
	for _, m := range nodeImport.FindAllSubmatch(program, 100) {
		if _, support := builtin.Lookup(string(m[1])); support == builtin.Unavailable {
			names = append(names, string(m[1]))
		}
	}
	if names == nil {
		return nil
	}
	return []string{"imported but not supported, so their functions throw: " + strings.Join(names, ", ")}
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
