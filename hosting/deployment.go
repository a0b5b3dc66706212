package hosting

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"trivet/format/textfile"
	"trivet/hosting/archive"
	"trivet/hosting/rules"
	"trivet/hosting/static"
	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

const (
	configFile   = "site.toml"
	publicFolder = "public/"
)

// Deployment is the interpreted content of a deployment. It is shared and must not be modified.
type Deployment struct {
	storage.SiteDeployment
	// Stored holds all files, by path in the uploaded folder.
	Stored map[string]storage.SiteFile
	// Public holds the files that are served, by URL path.
	Public static.Tree
	Config *rules.Config
	// App is "app.ts" or "app.js", or empty if there is no application.
	App string
	// Manifest is the configuration of a Workers project, or nil.
	Manifest *workers.Manifest
	// Refusal is set if an upload of these files must be refused because it contains server code
	// that would not run. A deployment stored by an earlier release is served without that code.
	Refusal error
	// Ambiguous is set if an upload must be refused because a rules file is not UTF-8. A stored one is served.
	Ambiguous error
	// Notes tell the deployer about files that have no effect.
	Notes []string

	root      string   // the folder of Stored that is served: "" or public/
	withheld  []string // sorted paths that are not served because they may be server code
	redirects rules.Redirects
	headers   rules.Headers
	relays    map[*rules.Redirect]*rules.Rule // the lines of _redirects that proxy, as rules
}

// ReadFile returns a file of a deployment by its path.
type ReadFile func(path string) ([]byte, error)

// Interpret parses and validates the layout and rules of an uploaded folder.
func Interpret(files map[string]storage.SiteFile, read ReadFile) (d *Deployment, err error) {
	d = &Deployment{Stored: files, relays: map[*rules.Redirect]*rules.Rule{}}
	root := ""
	if slices.ContainsFunc(slices.Collect(maps.Keys(files)), func(name string) bool {
		return strings.HasPrefix(name, publicFolder)
	}) {
		root = publicFolder
	}
	if err := cmp.Or(d.findApp(root, read), d.checkLayout(root),
		parse(d, read, workers.ManifestFile, workers.Parse, &d.Manifest),
		parse(d, read, configFile, rules.Parse, &d.Config),
		parse(d, read, d.either(root, "_redirects"), rules.ParseRedirects, &d.redirects),
		parse(d, read, d.either(root, "_headers"), rules.ParseHeaders, &d.headers),
	); err != nil {
		return nil, err
	}
	if d.Manifest != nil {
		d.Notes = append(d.Notes, d.Manifest.Notes...)
	}
	if err := d.publish(root, read); err != nil {
		return nil, err
	}
	d.noteBypasses()
	for _, r := range d.redirects {
		if r.Proxies() {
			d.relays[r] = &rules.Rule{Proxy: []string{r.Origin.String()},
				Upstreams:  []*url.URL{r.Origin},
				SetRequest: map[string]string{"Host": r.Origin.Host}}
		}
	}
	if page := d.Config.Fallback; page != "" && d.Public[page] == nil {
		return nil, fmt.Errorf("%s: the fallback %s is not among the files", configFile, page)
	}
	return d, nil
}

func (d *Deployment) has(name string) bool {
	_, has := d.Stored[name]
	return has
}

// either returns the path of a file in the served folder if it exists, and otherwise at the top
// level.
func (d *Deployment) either(root, name string) string {
	if root != "" && d.has(root+name) && d.has(name) {
		d.Notes = append(d.Notes, name+" is not read, because there is "+root+name)
	}
	if d.has(root + name) {
		return root + name
	}
	return name
}

// parse parses a rules file. A missing file counts as empty.
func parse[T any](
	d *Deployment, read ReadFile, name string, parser func([]byte) (T, error), into *T,
) (err error) {
	var text []byte
	if d.has(name) {
		text, err = read(name)
	}
	if err == nil {
		*into, err = parser(text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	if _, err := textfile.DecodeSecret(text); err != nil {
		d.Ambiguous = fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// findApp sets d.App. It distinguishes an application from a browser script named app.js, which
// exports no handlers.
func (d *Deployment) findApp(root string, read ReadFile) error {
	switch {
	case d.has("app.ts"):
		d.App = "app.ts"
	case d.has("app.js"):
		source, err := read("app.js")
		if root != "" || !d.has("index.html") || workers.HasDefaultExport(source) {
			d.App = "app.js"
		}
		return err
	}
	return nil
}

func (d *Deployment) checkLayout(root string) error {
	switch {
	case d.has(publicFolder + configFile):
		return errors.New("site.toml belongs beside public/, not in it")
	case d.has("index.html") && !d.has(publicFolder+"index.html") && root+d.App != "":
		return fmt.Errorf("index.html would not be served, because there is %s; "+
			"move all that visitors may see into public/", cmp.Or(root, d.App))
	}
	return nil
}

var (
	neverServed = lazyregexp.New(
		`(?i)^(_redirects|_headers|migrations/.*\.sql|(.*/)?site\.toml)$`)
	phpSource = lazyregexp.New(`(?i)\.(php\d?|phtml)(~|\.(bak|old|orig|save))?$`)
)

func (d *Deployment) publish(root string, read ReadFile) error {
	if d.App != "" || d.Manifest != nil { // any other file may be one of its sources
		root = publicFolder
	}
	d.root = root

	withheld, err := d.findServerCode(root, read)
	public, php := map[string]storage.SiteFile{}, 0
	for stored, file := range d.Stored {
		switch name, within := strings.CutPrefix(stored, root); {
		case !within, archive.Hidden(name), neverServed.MatchString(name):
		case phpSource.MatchString(name):
			php++
		case withheld[stored], wranglerFile.MatchString(name) && (root == "" || !strings.Contains(name, "/")):
			d.withheld = append(d.withheld, "/"+name)
		default:
			public["/"+name] = file
		}
	}
	if php > 0 {
		d.Notes = append(d.Notes, fmt.Sprintf("PHP files are neither run nor served (%d); "+
			"PHP needs a FastCGI rule whose root is outside the deployment", php))
	}
	slices.Sort(d.withheld)
	d.Public = static.NewTree(public)
	return err
}

// Rules returns the rules of site.toml, plus one for each proxying line of _redirects.
func (d *Deployment) Rules() []*rules.Rule {
	return slices.AppendSeq(slices.Clone(d.Config.Rules), maps.Values(d.relays))
}
