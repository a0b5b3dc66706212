package project

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"trivet/hosting/archive"
	"trivet/hosting/htaccess"
	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
)

// The hidden entries of a packed project.
const (
	programEntry  = ".trivet/program"
	manifestEntry = ".trivet/manifest.json"
)

// Packed holds what [Project.Pack] adds to the files of a deployment. It is not trusted.
type Packed struct{ Program, Manifest []byte }

// Unpack returns the additions of a packed project, which are empty for any other archive.
func Unpack(files fs.FS, maxProgram int64) (p Packed, err error) {
	optional := func(name string, limit int64) []byte {
		content, failure := read(files, name, limit)
		if !errors.Is(failure, fs.ErrNotExist) {
			err = cmp.Or(err, failure)
		}
		return content
	}
	p = Packed{optional(programEntry, maxProgram), optional(manifestEntry, workers.MaxSize)}
	return p, err
}

// Pack writes the project as a ZIP file, with the program that was bundled from sources.
func (p *Project) Pack(w io.Writer, program []byte, sources []string) (err error) {
	files, added := map[string]string{}, map[string][]byte{programEntry: program}
	if p.Manifest == nil {
		err = p.addFolder(files, "", ".", func(name string, _ bool) bool {
			return path.Base(name) == "node_modules" && !strings.HasPrefix(name, "public/")
		})
	} else if err = p.addConfigured(files, sources); err == nil {
		p.keepCodeFirst(program)
		added[manifestEntry], err = json.Marshal(p.Manifest)
	}
	if err != nil {
		return err
	}
	return archive.PackFiles(w, p.files, files, added)
}

// addFolder maps paths below prefix to the files in dir, except those that are hidden or skipped.
func (p *Project) addFolder(
	files map[string]string, prefix, dir string, skip func(name string, folder bool) bool,
) error {
	folder, err := fs.Sub(p.files, dir)
	if err != nil {
		return err
	}
	names, err := archive.List(folder, func(name string, folder bool) bool {
		return archive.Omitted(name, folder) || skip(name, folder)
	})
	for _, name := range names {
		files[prefix+name] = path.Join(dir, name)
	}
	return err
}

func (p *Project) addConfigured(files map[string]string, sources []string) error {
	if p.Entry != "" {
		files["app.js"] = p.Entry // marks the deployment as an application
	}
	if rules := p.first(path.Join(p.home, "site.toml"), "site.toml"); rules != "" {
		files["site.toml"] = rules
	}
	if above := p.first(path.Join(p.home, htaccess.Name), htaccess.Name); above != "" && path.Dir(above) != p.assets {
		files[htaccess.Name] = above
	}
	for _, rules := range []string{"_headers", "_redirects"} { // Trivet's layout has them at the top
		if (p.assets == "public" || p.assets == "") && p.first(rules) != "" {
			files[rules] = rules
		}
	}
	return cmp.Or(p.addMigrations(files), p.addAssets(files, sources))
}

func (p *Project) addMigrations(files map[string]string) error {
	pattern, err := compileGlob(p.migrationPattern)
	if err != nil || p.Migrations == "" {
		return err
	}
	var others []string
	err = p.addFolder(files, "migrations/", p.Migrations, func(name string, folder bool) bool {
		skip := !folder && !pattern.MatchString(path.Join(p.Migrations, name))
		if skip && path.Ext(name) == ".sql" {
			others = append(others, name)
		}
		return skip || name == "node_modules"
	})
	p.noteFiles("not run, because migrations_pattern does not name them", others)
	return err
}

func (p *Project) noteFiles(what string, names []string) {
	const shown = 5
	if len(names) > shown {
		names = append(names[:shown], fmt.Sprintf("and %d more", len(names)-shown))
	}
	if len(names) > 0 {
		p.note("%s: %s", what, strings.Join(names, ", "))
	}
}

// Patterns for paths in the folder of the assets.
var (
	neverAsset = lazyregexp.New(
		`(?i)^_routes\.json$|(^|/)(_worker\.[^/]*|wrangler(\.[\w-]+)?\.(toml|json)[^/]*)$`)
	scriptFile  = lazyregexp.New(`\.([cm]?[jt]s|[jt]sx)$`)
	projectFile = lazyregexp.New(`(?i)^(node_modules|functions|migrations)$|` +
		`\.([cm]?ts|[jt]sx|cjs|toml|jsonc|sql|lockb?|env|vars|config\.m?js)$|` +
		`(^|/)(package(-lock)?\.json|[jt]sconfig[\w.-]*\.json|pnpm-[\w-]+\.yaml)$`)
)

func (p *Project) addAssets(files map[string]string, sources []string) error {
	if p.assets == "" {
		return nil
	}
	ignored, err := p.readIgnore()
	if err != nil {
		return err
	}
	var withheld []string
	private := p.private(sources)
	err = p.addFolder(files, "public/", p.assets, func(name string, folder bool) bool {
		switch {
		case name == "_headers" || name == "_redirects" || path.Base(name) == htaccess.Name: // read even if ignored, and never served
			return false
		case ignored.ignores(name, folder), path.Join(p.assets, name) == files["site.toml"],
			neverAsset.MatchString(name) && !p.isWebWorker(path.Join(p.assets, name), name == builtWorker):
			return true
		case private(name):
			withheld = append(withheld, name)
			return true
		}
		return false
	})
	p.noteFiles("not served, because they belong to the project or its server code", withheld)
	shared := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(sources))), func(name string) bool {
		return files["public/"+strings.TrimPrefix(name, p.assets+"/")] != name
	})
	p.noteFiles("imported by the Worker, and public unless .assetsignore names them", shared)
	return err
}

func (p *Project) readIgnore() (ignoreList, error) {
	name := path.Join(p.assets, ".assetsignore")
	text, err := readText(p.files, name, maxIgnore)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	list, err := parseIgnore(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return list, nil
}

// private returns a test for the paths among the assets that visitors must not get. It matters
// where the folder of the assets contains the server code, or the whole project.
func (p *Project) private(sources []string) func(name string) bool {
	server := map[string]bool{p.Migrations: true, p.config: true}
	if p.Entry != "" && within(p.Entry, p.assets) {
		for _, name := range slices.Concat(sources, p.mains, []string{p.Entry, path.Dir(p.Entry)}) {
			server[name], server[name+".map"] = true, true
		}
	}
	return func(name string) bool {
		return server[path.Join(p.assets, name)] || within(p.home, p.assets) && projectFile.MatchString(name)
	}
}
