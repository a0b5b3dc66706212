package hosting

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/hosting/rules"
	"trivet/hosting/static"
	"trivet/storage"
)

// This file finds out how a deployment widens access, compared with the one that it replaces.

// CheckAccess returns a note for each way in which a deployment is more open than the current one
// of an environment. Unless the switch is a rollback, it fails if files would bypass the
// application only because run_worker_first is unset.
func (s *Server) CheckAccess(
	ctx context.Context, site *storage.Site, environment string, next *Deployment, rollback bool,
) (notes []string, err error) {
	e := s.table(ctx).environment(site.ID, environment)
	if e == nil {
		return nil, nil
	}
	current, err := e.load(ctx, 0)
	if err != nil { // a damaged deployment must stay replaceable
		return []string{"access was not compared with the previous deployment: " + err.Error()}, nil
	}
	if files := next.exposedByDefault(current.Deployment); files != nil && !rollback {
		return nil, fmt.Errorf("the application could no longer guard %s, because assets are served "+
			"first by default; in wrangler's configuration, set assets.run_worker_first to true to "+
			"keep the guard, or to false to make the files public", someOf(files))
	}
	for _, change := range next.widenings(current.Deployment, e.MainHost()) {
		notes = append(notes, "access is wider: "+change)
	}
	return notes, nil
}

// widenings describes the restrictions of an older deployment that d lacks.
func (d *Deployment) widenings(old *Deployment, host string) (changes []string) {
	report := func(what string, files []string) {
		if files != nil {
			changes = append(changes, what+": "+someOf(files))
		}
	}
	if old.App != "" && d.App == "" {
		changes = append(changes, "this deployment has no application, unlike the previous one")
	}
	report("now served without running the application", d.exposed(old, (*Deployment).behindApp))
	report("no longer hidden by _redirects", d.exposed(old, func(in *Deployment, f *static.File) bool {
		return in.behindRedirect(host, f)
	}))
	report("no longer under a rule of site.toml", d.exposed(old, func(in *Deployment, f *static.File) bool {
		return slices.ContainsFunc(in.Config.Rules, func(r *rules.Rule) bool { return restricts(r, f) })
	}))
	report("not served before", d.newlyServed(old))
	for _, rule := range old.Config.Rules {
		if keys := rule.RelaxedIn(d.Config); keys != nil {
			changes = append(changes, fmt.Sprintf("site.toml drops or relaxes %s for %q",
				strings.Join(keys, " and "), cmp.Or(rule.Path, "/*")))
		}
	}
	return changes
}

// behindApp reports whether the application gets the requests for a file, and so may guard it.
func (d *Deployment) behindApp(file *static.File) bool {
	return d.App != "" && (d.Manifest == nil || d.workerFirst(d.routedPath(file)))
}

// behindRedirect reports whether a line of _redirects answers in place of a file.
func (d *Deployment) behindRedirect(host string, file *static.File) bool {
	line, _ := d.redirects.Find(host, &url.URL{Path: file.Path}, true)
	return line != nil
}

func restricts(rule *rules.Rule, file *static.File) bool {
	return rule.Restricts() && rule.Matches(rules.Spellings(file.Path))
}

// exposed returns the paths of the files that were guarded in an older deployment, and are not in
// d. It recognises a moved file by its content.
func (d *Deployment) exposed(old *Deployment, guarded func(*Deployment, *static.File) bool) []string {
	byContent := map[[32]byte]*static.File{}
	for _, file := range old.Public {
		if file.Size > 0 && (byContent[file.Hash] == nil || !guarded(old, file)) {
			byContent[file.Hash] = file
		}
	}
	return d.pathsWhere(func(file *static.File) bool {
		was := cmp.Or(old.Public[file.Path], byContent[file.Hash])
		return was != nil && guarded(old, was) && !guarded(d, file)
	})
}

// exposedByDefault returns the paths of the files that an older deployment's application could
// guard, and that d serves first although its configuration does not ask for that.
func (d *Deployment) exposedByDefault(old *Deployment) []string {
	if !d.assetsFirstByDefault() {
		return nil
	}
	return d.exposed(old, (*Deployment).behindApp)
}

func (d *Deployment) assetsFirstByDefault() bool {
	return d.App != "" && d.Manifest != nil && d.Manifest.Routing.WorkerFirst == nil
}

// newlyServed returns the paths of the files that an older deployment had, but did not serve.
func (d *Deployment) newlyServed(old *Deployment) []string {
	unserved := map[[32]byte]bool{}
	for _, file := range old.Stored {
		unserved[file.Hash] = file.Size > 0
	}
	for _, file := range old.Public {
		delete(unserved, file.Hash)
	}
	return d.pathsWhere(func(file *static.File) bool { return unserved[file.Hash] })
}

// noteBypasses adds notes on the files that can be reached under a path which the application
// may not expect.
func (d *Deployment) noteBypasses() {
	if d.App == "" {
		return
	}
	missed := d.pathsWhere(func(f *static.File) bool { return d.workerFirst(f.Path) && !d.behindApp(f) })
	if missed != nil {
		d.Notes = append(d.Notes, "served without running the application, because its routes lack "+
			"their paths without .html: "+someOf(missed))
	}
	guarded := d.pathsWhere(func(f *static.File) bool { return f.Path != "/index.html" && d.behindApp(f) })
	if rewritten := d.redirects.Serving(guarded); rewritten != nil {
		d.Notes = append(d.Notes, "_redirects serves files under further paths, which the application "+
			"may not guard: "+someOf(rewritten))
	}
}

// pathsWhere returns the sorted paths of the served files that pass a test.
func (d *Deployment) pathsWhere(test func(*static.File) bool) (paths []string) {
	for _, file := range d.Public {
		if test(file) {
			paths = append(paths, file.Path)
		}
	}
	slices.Sort(paths)
	return paths
}

// someOf lists the first names, and counts the others.
func someOf(names []string) string {
	const shown = 10
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
