package backups

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"trivet/internal/feature/level"
	"trivet/internal/storage/restore"
	"trivet/node/control"
	"trivet/storage"
)

// fileChunk is how much of a site's file is read at a time.
const fileChunk = 1 << 20

// RestoredSite reports what was restored of a site.
type RestoredSite struct {
	Site  string   `json:"site"`
	Notes []string `json:"notes"`
}

// siteRestore is a running restore of a site.
type siteRestore struct {
	*Part
	from     *excerpt
	old, now *storage.Site
	notes    []string
}

// RestoreSite makes each environment of the site serve what it did in the backup. It recreates the
// site, its environments and their databases if they are gone. A repeat resumes. The notes are valid
// even with an error.
func (p *Part) RestoreSite(ctx context.Context) (RestoredSite, error) {
	r := &siteRestore{Part: p, notes: []string{}}
	err := p.withState(ctx, r.run)
	return RestoredSite{p.Site, r.notes}, err
}

func (r *siteRestore) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

func (r *siteRestore) run(ctx context.Context, e *excerpt) (err error) {
	r.from = e
	if r.old, err = e.store.Sites.ByName(ctx, r.Site); storage.KindOf(err) == storage.KindNotFound {
		return notInBackup("site " + r.Site)
	}
	if err == nil {
		err = r.findOrCreate(ctx)
	}
	if err != nil {
		return err
	}

	if len(r.now.Deployments) == 0 { // this attempt or an earlier one has recreated it
		if err := r.restoreLevel(ctx, e, level.Site(r.Site), r.Site); err != nil {
			return err
		}
	}

	for _, env := range r.old.Environments {
		if err := r.environment(ctx, env); err != nil {
			return fmt.Errorf("restore %s of site %s: %w; what was restored stays, and a repeat resumes", env.Name, r.Site, err)
		}
	}
	return nil
}

func sameSite(a *storage.Site) func(*storage.Site) bool {
	return func(b *storage.Site) bool { return a.Name == b.Name && a.Created.Equal(b.Created) }
}

// erasedWithOwner reports whether a site of the backup is gone, and its only owner was erased.
func (m *people) erasedWithOwner(site *storage.Site) bool {
	var owners []int64
	for _, member := range site.Members {
		if member.Role == storage.SiteOwner {
			owners = append(owners, member.Account)
		}
	}
	return len(owners) == 1 && m.erased(owners[0]) && !slices.ContainsFunc(m.Sites, sameSite(site))
}

func (r *siteRestore) findOrCreate(ctx context.Context) (err error) {
	op, people := "restore site "+r.Site, r.from.people
	r.now, _ = find(people.Sites, func(s *storage.Site) bool { return s.Name == r.Site })
	switch {
	case people.erasedWithOwner(r.old):
		return errErased(op)
	case r.now != nil && !sameSite(r.old)(r.now):
		return &storage.Error{Op: op, Kind: storage.KindExists, Hint: "another site has its name now; remove that first"}
	case r.now != nil:
		if len(r.now.Deployments) == 0 { // an earlier attempt may have recreated it
			r.noteRecreated()
		}
		return nil
	}
	rules := r.old.RulesWith(func(name string) string {
		old, failed := accountNamed(ctx, r.from.store, name)
		if storage.KindOf(failed) != storage.KindInvalid { // a domain is not an address
			err = cmp.Or(err, failed)
		}
		if old.ID == 0 {
			return name
		}
		return people.now[old.ID].Address
	})
	if err != nil {
		return err
	}
	err = r.ask(ctx, "site.recreate", storage.Site{Name: r.Site, Created: r.old.Created,
		Environments: r.old.Environments, Rules: rules}, &r.now)
	if err == nil {
		r.noteRecreated()
	}
	return err
}

func (r *siteRestore) noteRecreated() {
	r.note("roles, tokens and the addresses of applications are not restored; " +
		"see 'trivet site grant' and 'trivet site set'")
	if strings.Contains(r.old.Rules, "group:") || strings.Contains(r.old.Rules, "domain:") {
		r.note("the rules name groups or domains as of the backup; check them with 'trivet site show'")
	}
}

// environment restores an environment. The deployment comes last, because a visitor would create an
// empty database.
func (r *siteRestore) environment(ctx context.Context, old *storage.SiteEnvironment) (err error) {
	now := cmp.Or(r.now.Environment(old.Name), &storage.SiteEnvironment{})
	if now.Name == "" {
		err = r.ask(ctx, "site.configure", map[string]any{"name": r.Site, "environment": old.Name,
			"hosts": old.Hosts, "public": old.Public}, &control.Nothing{})
	}
	if now.Database != "" {
		r.note("%s keeps its database %s unchanged", old.Name, now.Database)
	} else if err == nil && old.Database != "" {
		err = r.database(ctx, old)
	}
	if err != nil || len(old.Releases) == 0 {
		return err
	}
	return r.deployment(ctx, old, len(now.Releases) == 0)
}

// database attaches the environment's database if it still exists, and else a copy from the backup.
// An incomplete copy is left for the operator to attach, or a repeat would take it for complete.
func (r *siteRestore) database(ctx context.Context, env *storage.SiteEnvironment) error {
	var live []storage.Database
	old, err := r.from.store.DatabaseByName(ctx, env.Database)
	if err := errors.Join(err, r.ask(ctx, "database.list", control.Nothing{}, &live)); err != nil {
		return err
	}
	if now, ok := find(live, sameDatabase(old)); ok {
		return r.attach(ctx, env.Name, now.Name, "again, unchanged")
	}
	accept := fmt.Sprintf("'trivet site attach %s %s --on %s'", r.Site, old.Name, env.Name)
	copied, err := r.copyDatabase(ctx, r.from, old, old.Name, "")
	if storage.KindOf(err) == storage.KindExists {
		return fmt.Errorf("another database is named %s, possibly an incomplete copy from an earlier attempt; "+
			"drop it, or use it with %s", old.Name, accept)
	}
	if err != nil {
		return err
	}
	if err := copied.Incomplete(); err != nil {
		return fmt.Errorf("the copy of %s is incomplete: %w; to use it anyway, run %s", old.Name, err, accept)
	}
	return r.attach(ctx, env.Name, old.Name, fmt.Sprintf(
		"as of the backup, with %d rows; 'trivet database list --dropped' may show a newer one", copied.Rows))
}

// attach gives an environment a database, and notes which state that is in.
func (r *siteRestore) attach(ctx context.Context, environment, name, state string) error {
	err := r.ask(ctx, "site.attach", map[string]string{"name": r.Site, "database": name, "on": environment}, &control.Nothing{})
	if err == nil {
		r.note("%s has the database %s %s", environment, name, state)
	}
	return err
}

// deployment sends the node what an environment served, optionally with its application's settings.
func (r *siteRestore) deployment(ctx context.Context, env *storage.SiteEnvironment, withValues bool) (err error) {
	d, _ := r.old.Deployment(env.Current().Deployment) // a current one is never deleted
	in := restore.Deployment{Site: r.Site, Environment: env.Name, Trusted: d.Trusted}
	if in.Files, err = r.from.store.Sites.Files(ctx, d.ID); err == nil && withValues {
		in.Values, err = r.values(ctx, env.Name)
	}
	if err != nil {
		return err
	}
	var result struct {
		URL        string
		Deployment int
		Notes      []string
	}
	body, w := io.Pipe()
	var writer sync.WaitGroup
	writer.Go(func() { w.CloseWithError(writeDeployment(ctx, w, r.from.store, in)) })
	defer writer.Wait()
	defer body.Close()

	route := fmt.Sprint(restore.PathDeployment, "?keep_closed=", !r.Opens)
	if err := control.NewClient(r.Dir).Upload(ctx, route, body, &result); err != nil {
		return err
	}
	r.note("%s serves deployment %d at %s", env.Name, result.Deployment, result.URL)
	r.notes = append(r.notes, result.Notes...)
	return nil
}

func (r *siteRestore) values(ctx context.Context, environment string) (*storage.AppChange, error) {
	s, err := r.from.store.Apps.Settings(ctx, storage.AppEnvironment{Site: r.old.ID, Name: environment})
	if err != nil {
		return nil, err
	}
	return &storage.AppChange{Variables: s.Variables, Secrets: s.Secrets, Limits: s.Limits,
		Schedules: new(slices.Sorted(maps.Keys(s.Schedules)))}, nil
}

// writeDeployment writes the body of a request to [restore.PathDeployment].
func writeDeployment(ctx context.Context, w io.Writer, store *storage.Store, d restore.Deployment) error {
	head, err := json.Marshal(d)
	if err == nil {
		_, err = w.Write(head)
	}
	files := tar.NewWriter(w)
	// The order of the bodies reads each object of the backup once.
	byBody := func(a, b string) int { return cmp.Compare(d.Files[a].Body, d.Files[b].Body) }
	for _, path := range slices.SortedFunc(maps.Keys(d.Files), byBody) {
		file := d.Files[path]
		if err == nil {
			err = files.WriteHeader(&tar.Header{Name: path, Size: file.Size})
		}
		for at := int64(0); at < file.Size && err == nil; at += fileChunk {
			var data []byte
			if data, err = store.Sites.Read(ctx, file, at, fileChunk); err == nil {
				_, err = files.Write(data)
			}
		}
	}
	if err != nil {
		return err
	}
	return files.Close()
}
