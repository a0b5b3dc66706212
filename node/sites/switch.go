package sites

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"trivet/hosting/sitelog"
	"trivet/internal/app/workers"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
)

// Result describes an environment's deployment after a switch, and the differences from the
// previous one.
type Result struct {
	Site        string   `json:"site"`
	Environment string   `json:"environment"`
	URL         string   `json:"url"`
	Deployment  int      `json:"deployment"`
	Files       int      `json:"files"`
	Added       int      `json:"added"`
	Changed     int      `json:"changed"`
	Removed     int      `json:"removed"`
	Notes       []string `json:"notes"`
}

// Promotion is a request to switch one environment to the deployment of another.
type Promotion struct {
	Name       string `json:"name"`
	From       string `json:"from"`
	To         string `json:"to"`
	KeepClosed *bool  `json:"keep_closed,omitempty" default:"true" help:"refuse a deployment that admits more visitors; =false opens"`
}

func (s *Service) promote(ctx context.Context, in Promotion) (*Result, error) {
	site, err := s.Authorize(ctx, in.Name, storage.SiteDeployer)
	in.From = cmp.Or(in.From, storage.Staging)
	if err := cmp.Or(err, CheckEnvironment(&in.From), CheckEnvironment(&in.To)); err != nil {
		return nil, err
	}
	from := site.Environment(in.From)
	if from == nil || len(from.Releases) == 0 {
		return nil, control.Invalid("promote", "nothing was deployed to %s yet", in.From)
	}
	return s.switchTo(ctx, Switch{Site: site, opens: !keepsClosed(in.KeepClosed)}, in.To, from.Current().Deployment)
}

// Rollback is a request to switch an environment to another deployment. Deployment 0 means the most
// recently served older one.
type Rollback struct {
	Name        string `json:"name"`
	Environment string `json:"environment"`
	Deployment  int    `json:"deployment"`
	KeepClosed  *bool  `json:"keep_closed,omitempty"`
}

func (s *Service) rollback(ctx context.Context, in Rollback) (*Result, error) {
	site, err := s.Authorize(ctx, in.Name, storage.SiteDeployer)
	if err := cmp.Or(err, CheckEnvironment(&in.Environment)); err != nil {
		return nil, err
	}
	e, shownBefore := cmp.Or(site.Environment(in.Environment), &storage.SiteEnvironment{}), false
	for _, r := range e.Releases {
		if in.Deployment == 0 && r.Deployment < e.Current().Deployment {
			in.Deployment = r.Deployment
		}
		shownBefore = shownBefore || r.Deployment == in.Deployment
	}
	if in.Deployment == 0 || len(e.Releases) == 0 {
		return nil, control.Invalid("roll back "+in.Environment,
			"the environment has no earlier deployment; see 'trivet site show'")
	}
	return s.switchTo(ctx, Switch{Site: site, Rollback: shownBefore, opens: !keepsClosed(in.KeepClosed)}, in.Environment, in.Deployment)
}

// switchTo completes a switch with its environment and deployment, and performs it.
func (s *Service) switchTo(ctx context.Context, to Switch, environment string, number int) (*Result, error) {
	site, err := s.WithEnvironment(ctx, to.Site, environment)
	if err != nil {
		return nil, err
	}

	to.Site, to.Environment = site, site.Environment(environment)
	if to.Deployment, err = s.Server.Load(ctx, site, number); err != nil {
		return nil, err
	}
	if err := s.checkLevel(ctx, to); err != nil {
		return nil, err
	}
	result, err := s.compare(ctx, to)
	if err != nil {
		return nil, err
	}
	wider, err := s.Server.CheckAccess(ctx, site, environment, to.Deployment, to.Rollback)
	if err != nil {
		return nil, notDeployed(err)
	}
	if err := decideSwitch(ctx, to, wider); err != nil {
		return nil, err
	}
	if err := requireDialect(ctx, s.Store, to); err != nil {
		return nil, err
	}
	if result.Notes, err = s.prepare(ctx, to); err != nil {
		return nil, err
	}
	result.Notes = append(result.Notes, to.notes()...)
	if err := s.forms.makeTables(ctx, to); err != nil {
		if !s.committed(ctx, to) {
			return nil, err
		}
		result.Notes = append(result.Notes, "a form will not work: "+err.Error())
	}
	by := journal.Actor(ctx)
	wider, err = s.storeSwitch(ctx, to, wider)
	if err := s.Spread(ctx, err); err != nil {
		return nil, err
	}
	s.LogOf(site.ID).Add(sitelog.Entry{Environment: environment, Level: sitelog.Info,
		Text: fmt.Sprintf("switched to deployment %d by %s", number, by)})
	s.logWarnings(site, environment, wider)
	result.Notes = slices.Concat(wider, result.Notes)
	return result, nil
}

// storeSwitch completes a switch, and adds to known the ways in which it widens access. It checks that
// again, because the site may have changed while the deployment was prepared.
func (s *Service) storeSwitch(ctx context.Context, to Switch, known []string) (wider []string, err error) {
	environment := to.Environment.Name
	err = s.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		site, err := s.WithEnvironment(ctx, to.Site, environment)
		if err != nil {
			return err
		}

		wider, err = s.Server.CheckAccess(ctx, site, environment, to.Deployment, to.Rollback)
		if err != nil {
			if !s.committed(ctx, to) {
				return notDeployed(err)
			}
			wider = append(wider, err.Error())
		}
		if err := decideSwitch(ctx, to, wider); err != nil && !s.committed(ctx, to) {
			return err
		}
		return s.Store.Sites.Switch(ctx, site.ID, environment, to.Deployment.Number, journal.Actor(ctx))
	})

	wider = slices.DeleteFunc(wider, func(note string) bool { return slices.Contains(known, note) })
	return append(known, wider...), err
}

// notes describes the parts of the deployment that have no effect.
func (to Switch) notes() []string {
	notes := slices.Concat(to.Deployment.Notes, to.Deployment.Hidden(to.Site), deniedPaths(to.Deployment.Config.Rules))
	if refusal := to.Deployment.Refusal; refusal != nil {
		notes = append(notes, "its server code is withheld: "+refusal.Error())
	}
	if err := to.Deployment.CheckHosts(to.Site); err != nil && to.Environment.Name != storage.Development {
		notes = append(notes, err.Error())
	}
	return notes
}

// committed reports whether a switch can no longer be refused, because its migrations have run.
func (s *Service) committed(ctx context.Context, to Switch) bool {
	if s.finishSwitch(ctx, to.Site, to.Environment.Name) != nil {
		return true
	}
	now, err := s.WithEnvironment(ctx, to.Site, to.Environment.Name)
	return err == nil &&
		now.Environment(to.Environment.Name).Current().Deployment == to.Deployment.Number
}

func (s *Service) compare(ctx context.Context, to Switch) (*Result, error) {
	shown, _ := to.Site.Deployment(to.Environment.Current().Deployment) // zero if there is none
	before, err := s.Store.Sites.Files(ctx, shown.ID)
	r := &Result{Site: to.Site.Name, Environment: to.Environment.Name,
		URL: s.URL(to.Environment.MainHost()), Deployment: to.Deployment.Number}
	for path, file := range to.Deployment.Stored {
		switch old, had := before[path]; {
		case strings.HasPrefix(path, BuildFolder):
			continue
		case !had:
			r.Added++
		case old.Hash != file.Hash:
			r.Changed++
		}
		r.Files++
	}
	for path := range before {
		if _, has := to.Deployment.Stored[path]; !has && !strings.HasPrefix(path, BuildFolder) {
			r.Removed++
		}
	}
	const program = BuildFolder + workers.Program
	if r.Added+r.Changed+r.Removed == 0 && (before[program].Hash != to.Deployment.Stored[program].Hash ||
		before[workers.ManifestFile].Hash != to.Deployment.Stored[workers.ManifestFile].Hash) {
		r.Changed++ // a source or the configuration, which is not stored as a file
	}
	return r, err
}

// URL returns the root URL of a host name on this node's listeners, or on its proxy.
func (s *Service) URL(host string) string {
	if s.ProxyServesHTTPS() {
		return "https://" + host + "/"
	}

	scheme := config.ListenHTTPS
	if s.Listeners[scheme] == nil {
		scheme = config.ListenHTTP
	}
	if l := s.Listeners[scheme]; l != nil {
		if _, port, _ := net.SplitHostPort(l.Addr().String()); port != "80" && port != "443" {
			host += ":" + port
		}
	}
	return scheme + "://" + host + "/"
}

// requireDialect creates the environment's database in the dialect that the deployment names, if it
// names one. It fails if the database exists with another.
func requireDialect(ctx context.Context, store *storage.Store, to Switch) error {
	wanted := to.Deployment.Config.Dialect
	if wanted == "" {
		return nil
	}
	name, err := store.Sites.DatabaseIn(ctx, wanted, to.Site, to.Environment.Name)
	if err != nil {
		return err
	}
	d, err := store.DatabaseByName(ctx, name)
	if err != nil || d.Dialect == wanted {
		return err
	}
	return &storage.Error{Op: "switch", Kind: storage.KindInvalid,
		Err: fmt.Errorf("site.toml has the dialect %s, but the database %s has %s", wanted, name,
			d.Dialect),
		Hint: "change site.toml, or run 'trivet database convert " + name + " --dialect " + wanted + "'"}
}
