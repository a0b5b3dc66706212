package hosting

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"trivet/hosting/htaccess"
	"trivet/hosting/internal/docroot"
	"trivet/hosting/proxy"
	"trivet/hosting/rules"
	"trivet/storage"
)

// This file keeps closed what an .htaccess closes, until a rule takes over.

// closedFile is a file that an .htaccess closes.
type closedFile struct {
	*htaccess.Closure
	prefix string // the path under which the root is served
	name   string // below the root
	folder string // the part of the root that is closed
}

// closedIn returns the closure of a file, or nil if it has none or a rule takes over. root is the served folder in
// the lookup, such as "/public", or empty for its top.
func closedIn(all []*rules.Rule, lookup htaccess.Lookup, method, prefix, root, name string) *closedFile {
	for closure := htaccess.Check(lookup, method, root+name); closure != nil; closure = closure.Within {
		c := &closedFile{closure, prefix, name, "/"}
		if folder, within := strings.CutPrefix(closure.Folder, root); within {
			c.folder = folder
		}
		if !slices.ContainsFunc(all, c.isNamedBy) {
			return c
		}
	}
	return nil
}

// isNamedBy reports whether a rule says who gets the file in place of the .htaccess. It must single out what is
// closed: a login for the whole site would show a wiki's closed data to all who have an account.
func (c *closedFile) isNamedBy(rule *rules.Rule) bool {
	file := c.prefix + c.name
	if !rule.Restricts() && !rule.HasOnlyPath() || !rule.Matches(rules.Spellings(file)) {
		return false
	}

	folder := c.prefix + c.folder
	switch dir, base := path.Split(file); {
	case rule.Deny && fileTarget(file).guardedBy(rule):
		return true
	case c.ByName:
		return !rule.Routes(dir + "any-file")
	default:
		return folder == "/" || !rule.Routes(path.Join(folder, "..", "any-folder", base))
	}
}

// rulePath returns the path of a rule that would take over.
func (c *closedFile) rulePath() string {
	if c.ByName {
		return c.prefix + c.name
	}
	return c.prefix + c.folder + "*"
}

const takeOverAdvice = "with allow, networks or deny, or with nothing else to make it public"

// obeyHtaccess refuses a file or script below a root if an .htaccess closes it.
func (v *Visit) obeyHtaccess(r *http.Request, pool *proxy.Pool, name string) error {
	lookup, prefix := v.server.htaccess.Below(pool.Rule.Root), strings.TrimSuffix(pool.Rule.Strip, "/")
	clean := path.Clean("/" + name) // as package docroot opens it, which also takes /a.sql/ for a file
	if clean != "/" && strings.HasSuffix(name, "/") && !docroot.IsFile(pool.Rule.Root, clean) {
		clean += "/"
	}

	c := closedIn(v.release.rules, lookup, r.Method, prefix, "", clean)
	if c == nil {
		return nil
	}
	return &refusal{http.StatusForbidden, "forbidden",
		fmt.Errorf("%w; add a rule for the path %q, %s", c.Closure, c.rulePath(), takeOverAdvice)}
}

// CheckHtaccess fails if an upload would publish a file that one of its .htaccess files closes. Those are not stored.
func (d *Deployment) CheckHtaccess(site *storage.Site, upload fs.FS) error {
	own, err := rules.Parse([]byte(site.Rules))
	if err != nil {
		return err
	}
	all, lookup := slices.Concat(own.Rules, d.Config.Rules), htaccess.In(upload)
	root := strings.TrimSuffix("/"+d.root, "/")

	causes, paths := map[string]bool{}, map[string]bool{}
	for stored := range d.Stored {
		name, within := strings.CutPrefix(stored, d.root)
		if !within || d.Public[norm.NFC.String("/"+name)] == nil {
			continue
		}
		if c := closedIn(all, lookup, http.MethodGet, "", root, "/"+name); c != nil {
			causes[c.Error()], paths[c.rulePath()] = true, true
		}
	}

	if len(paths) == 0 {
		return nil
	}
	return fmt.Errorf("%s; in %s, add a rule for each of the paths %s, %s",
		someOf(slices.Sorted(maps.Keys(causes))), configFile, someOf(slices.Sorted(maps.Keys(paths))), takeOverAdvice)
}

// Closed says what keeps parts of a site from the public.
type Closed struct {
	ByRules    bool
	ByHtaccess []string // the paths below its roots that no rule names
	// Public means that a deployment shows files to everybody.
	Public bool
}

// ClosedIn examines the current deployments of a site, and all files of its roots. It needs no running node.
func ClosedIn(ctx context.Context, store *storage.Store, site *storage.Site) (closed Closed, _ error) {
	own, err := rules.Parse([]byte(site.Rules))
	if err != nil {
		return closed, err
	}

	paths := map[string]bool{}
	for _, e := range site.Environments {
		d, err := loadDeployment(ctx, store, site, e.Current().Deployment)
		if err != nil {
			return closed, err
		}

		all := slices.Concat(own.Rules, d.Config.Rules)
		closed.Public = closed.Public || d.showsAny(all)
		for _, rule := range all {
			closed.ByRules = closed.ByRules || rule.Restricts()
			if rule.Root != "" {
				findClosed(ctx, all, rule, paths)
			}
		}
	}

	closed.ByHtaccess = slices.Sorted(maps.Keys(paths))
	return closed, ctx.Err()
}

// showsAny reports whether the deployment has a file that none of the rules restricts.
func (d *Deployment) showsAny(all []*rules.Rule) bool {
	for name := range d.Public {
		if !slices.ContainsFunc(all, func(r *rules.Rule) bool { return r.Restricts() && r.Matches(rules.Spellings(name)) }) {
			return true
		}
	}
	return false
}

// findClosed adds the closed paths below the root of a rule. It skips what cannot be read, which is not served.
func findClosed(ctx context.Context, all []*rules.Rule, rule *rules.Rule, paths map[string]bool) {
	lookup, prefix := new(htaccess.Cache).Below(rule.Root), strings.TrimSuffix(rule.Strip, "/")

	_ = fs.WalkDir(os.DirFS(rule.Root), ".", func(name string, entry fs.DirEntry, err error) error {
		name = "/" + name
		if err != nil || entry.IsDir() || strings.Contains(name, "/.") || routerOf(all, prefix+name) != rule {
			return ctx.Err()
		}
		if c := closedIn(all, lookup, http.MethodGet, prefix, "", name); c != nil {
			paths[c.rulePath()] = true
		}
		return nil
	})
}
