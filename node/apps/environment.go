package apps

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"

	"trivet/app"
	"trivet/app/monitor"
	"trivet/hosting"
	"trivet/hosting/sitelog"
	"trivet/internal/app/workers"
	"trivet/node/sites"
	"trivet/storage"
)

// environment is this node's state for one site environment. It persists across deployments.
type environment struct {
	service        *Service
	key            storage.AppEnvironment
	siteName       string
	cache          app.Cache
	monitor        monitor.Monitor
	readers        *semaphore.Weighted
	finishing      singleflight.Group // deduplicates checks for a pending switch
	noEmailHandler atomic.Int64       // number of a deployment known to have no email handler
	swept          atomic.Int64       // the start of the interval with the last sweep

	mu       sync.Mutex
	settings *storage.AppSettings // the settings that the runners were created with
	// Requests that began before a switch still find the previous runner.
	current, previous *app.Runner
}

func (s *Service) environment(site *storage.Site, name string) *environment {
	key := storage.AppEnvironment{Site: site.ID, Name: name}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.environments[key] == nil {
		s.environments[key] = &environment{service: s, key: key, siteName: site.Name,
			readers: semaphore.NewWeighted(maxReaders), settings: &storage.AppSettings{}}
	}
	return s.environments[key]
}

// site returns the current state of the site, or an error if it was removed, even if its name was
// reused.
func (e *environment) site(ctx context.Context) (*storage.Site, error) {
	site, err := e.service.store.Sites.ByName(ctx, e.siteName)
	if err == nil && (site.ID != e.key.Site || site.Environment(e.key.Name) == nil) {
		return nil, errors.New("the site has been removed")
	}
	return site, err
}

// runnerFor returns the runner for a deployment with the environment's current settings.
func (e *environment) runnerFor(ctx context.Context, d *hosting.Deployment) (*app.Runner, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	settings, err := e.service.store.Apps.Settings(ctx, e.key)
	if err != nil {
		return nil, err
	}
	if !runAlike(settings, e.settings) {
		e.closeRunners()
	}
	e.settings = settings
	if e.previous != nil && e.previous.Deployment == d.Number {
		e.current, e.previous = e.previous, e.current
	}
	if e.current != nil && e.current.Deployment == d.Number {
		return e.current, nil
	}
	next, err := e.newRunner(ctx, d, settings)
	if err != nil {
		return nil, err
	}
	if e.previous != nil {
		e.previous.Close()
	}
	e.current, e.previous = next, e.current
	return next, nil
}

func runAlike(a, b *storage.AppSettings) bool {
	return a == b || maps.Equal(a.Variables, b.Variables) && maps.Equal(a.Secrets, b.Secrets) &&
		maps.Equal(a.Limits, b.Limits)
}

func (e *environment) newRunner(
	ctx context.Context, d *hosting.Deployment, settings *storage.AppSettings,
) (*app.Runner, error) {
	c, err := e.programConfig(ctx, d, settings)
	if err != nil {
		return nil, err
	}

	s := e.service
	c.Database = e
	c.D1 = d1Database{e}
	c.Storage = e.stores().Call
	c.Send = e.send
	c.Files = s.sites.Server.Files(d)
	c.Transport = s.transport
	c.Log = e.log
	return s.pool.NewRunner(c), nil
}

// programConfig returns the configuration of a runner, without what reaches beyond its memory.
func (e *environment) programConfig(
	ctx context.Context, d *hosting.Deployment, settings *storage.AppSettings,
) (app.Config, error) {
	program, err := e.service.readFile(ctx, d, sites.BuildFolder+workers.Program)
	if err != nil {
		return app.Config{}, err
	}

	limits, err := e.limits(d.Manifest, settings)
	deployed := notReplaced(d.Manifest.For(e.key.Name), settings)
	variables := maps.Clone(settings.Variables)
	maps.Copy(variables, deployed.Variables)

	return app.Config{
		Program: program, Deployment: d.Number,
		Variables: variables, Bindings: deployed.Bindings, Secrets: settings.Secrets, Limits: limits,
		Workerd: d.Manifest.AsWorkerd(), ShowErrors: e.key.Name == storage.Development,
		Cache: &e.cache, Split: statementsOf, Monitor: &e.monitor,
	}, err
}

// notReplaced returns a deployment's configuration without the variables that the environment sets.
func notReplaced(d workers.Environment, own *storage.AppSettings) workers.Environment {
	replaced := func(name string) bool {
		_, set := own.Variables[name]
		return set || own.Secrets[name] != ""
	}
	d.Variables = maps.Clone(d.Variables)
	maps.DeleteFunc(d.Variables, func(name, _ string) bool { return replaced(name) })
	d.Bindings = slices.DeleteFunc(slices.Clone(d.Bindings), func(b workers.Binding) bool {
		return b.Kind == workers.JSON && replaced(b.Name)
	})
	return d
}

func (e *environment) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closeRunners()
}

func (e *environment) closeRunners() {
	for _, r := range []*app.Runner{e.current, e.previous} {
		if r != nil {
			r.Close()
		}
	}
	e.current, e.previous = nil, nil
}

func (e *environment) log(level, text string) {
	entry := sitelog.Entry{Environment: e.key.Name, Level: level, Text: text}
	e.service.sites.LogOf(e.key.Site).Add(entry)
}
