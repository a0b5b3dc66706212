package project

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"trivet/internal/app/workers"
)

const (
	production  = "production"
	builtWorker = "_worker.js"
	// redirectFile is the file by which a build names the configuration that it has generated.
	redirectFile = ".wrangler/deploy/config.json"
)

// configNames lists the names of wrangler's configuration, in its order of preference.
var configNames = []string{"wrangler.json", "wrangler.jsonc", "wrangler.toml"}

// Options selects a project's configuration.
type Options struct {
	Config string // path of wrangler's configuration; empty: the one at the top
	Env    string // wrangler's environment; empty: the one named like the site's
	Target string // the site's environment; empty: production

	assets string // the subfolder that [Find] was given in place of the project
}

// Project is a folder that needs a build or another layout. Its paths are relative to the folder.
type Project struct {
	Entry      string // empty if there are only assets
	Migrations string
	Bundling   workers.Bundling
	// Manifest is nil for a folder that has the layout of a deployment.
	Manifest *workers.Manifest

	files            fs.FS
	config           string   // the developer's configuration
	home             string   // the folder of config
	base             string   // the folder of the configuration in effect, which may be generated
	mains            []string // of all environments
	assets           string
	chosenAssets     string // see [Options]
	siteSalt         string
	migrationPattern string
}

// Open reads the project in a folder. It returns nil if the folder is not a project.
func Open(files fs.FS, o Options) (*Project, error) {
	if o.Config != "" {
		if o.Config = join(".", o.Config); !fs.ValidPath(o.Config) {
			return nil, errors.New("--config takes a path within the deployed folder, relative to it")
		}
	}
	p := &Project{files: files, home: path.Dir(o.Config), chosenAssets: o.assets}
	o.Target = cmp.Or(o.Target, production)
	p.config = cmp.Or(o.Config, p.first(configNames...))
	c, err := p.readConfig(p.config, o)
	switch own := p.ownEntry(); {
	case own != "" && o.Config+o.Env+o.assets == "" && (err != nil || p.precedes(own, c)):
		p.Entry, p.Migrations = own, "migrations"
		return p, nil
	case err != nil:
		return nil, err
	}
	if err := p.configure(c, o); err != nil {
		return nil, fmt.Errorf("%s: %w", cmp.Or(c.name, builtWorker), err)
	}
	if o.assets != "" {
		return p, p.checkChosen()
	}
	if p.Entry+p.assets != "" {
		return p, nil
	}
	if o.Config+o.Env != "" {
		return nil, fmt.Errorf("%s has neither main nor assets; add one", c.name)
	}
	return nil, p.checkUnread()
}

// precedes reports whether an entry point of Trivet's own layout runs in place of a configuration's.
// One that exports no handlers is just a module or a script of that project.
func (p *Project) precedes(own string, c config) bool {
	if c.top["main"] == nil || p.first(c.main()) == "" {
		return true
	}
	script, _ := read(p.files, own, maxScript) // the build reports an error
	exports := workers.HasDefaultExport(script) || bytes.Contains(script, []byte("exports"))
	return c.main() != own && exports
}

// ownEntry returns the entry point of Trivet's own layout, or "". Beside an index.html, app.js is
// the page's script.
func (p *Project) ownEntry() string {
	if p.first("index.html") != "" {
		return p.first("app.ts")
	}
	return p.first("app.ts", "app.js")
}

// first returns the first name that exists, or "".
func (p *Project) first(names ...string) string {
	for _, name := range names {
		if _, err := fs.Stat(p.files, name); err == nil {
			return name
		}
	}
	return ""
}

func (p *Project) note(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(p.Manifest.Notes, note) {
		p.Manifest.Notes = append(p.Manifest.Notes, note)
	}
}

var errOutside = errors.New("is outside the deployed folder; " +
	"deploy a folder that contains it, and name the configuration with --config")

// locate converts the value of an option to the path of an existing file or folder.
func (p *Project) locate(option, value string) (string, error) {
	if value == "" {
		return "", nil
	}
	name := join(p.base, value)
	if !fs.ValidPath(name) {
		return "", fmt.Errorf("%s %q %w", option, value, errOutside)
	}
	_, err := fs.Stat(p.files, name)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%s %q does not exist; build the project first, as with 'npm run build'",
			option, value)
	}
	return name, err
}
