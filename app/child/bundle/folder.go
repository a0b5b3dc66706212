package bundle

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/evanw/esbuild/pkg/api"

	"trivet/internal/app/workers"
)

// Folder bundles a program on this machine's disk, and returns it with the paths of its sources,
// relative to dir. It runs no code of the project. Outside dir it imports only from npm packages
// and workspaces, so that somebody else's project cannot embed arbitrary files.
func Folder(dir, entry string, b workers.Bundling) (program []byte, sources []string, err error) {
	if dir, err = filepath.Abs(dir); err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return nil, nil, err
	}
	f, options := &folder{dir: dir}, buildOptions(dir, entry, b)
	options.Tsconfig = b.Tsconfig
	options.Plugins = append(options.Plugins, api.Plugin{Name: "folder", Setup: f.plugIn})
	program, err = run(options)
	return program, f.sources, err
}

// folder checks and records the files that esbuild loads.
type folder struct {
	dir string

	mu      sync.Mutex
	sources []string
}

func (f *folder) plugIn(build api.PluginBuild) {
	build.OnLoad(api.OnLoadOptions{Filter: ".*", Namespace: "file"},
		func(args api.OnLoadArgs) (api.OnLoadResult, error) {
			name, err := filepath.Rel(f.dir, args.Path)
			if err == nil && !filepath.IsLocal(name) {
				_, err = loaderOf(build, name) // import attributes could load any type
			}
			if !filepath.IsLocal(name) && !inPackage(args.Path) {
				err = fmt.Errorf("cannot import %s: it is outside the deployed folder, "+
					"and no folder above it has a package.json", name)
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			f.sources = append(f.sources, filepath.ToSlash(name))
			if err != nil || !hasRule(args) {
				return api.OnLoadResult{}, err
			}
			content, err := os.ReadFile(args.Path)
			return loadByRule(args, content), err
		})
}

// inPackage reports whether a folder above a file has a package.json. A stray one in the root or
// the home folder does not count.
func inPackage(file string) bool {
	home, _ := os.UserHomeDir()
	for dir := filepath.Dir(file); dir != filepath.Dir(dir) && dir != home; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "package.json")); err == nil {
			return true
		}
	}
	return false
}
