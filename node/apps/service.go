package apps

import (
	"context"
	"net/http"
	"sync"
	"time"

	"trivet/app"
	"trivet/hosting"
	"trivet/hosting/sitelog"
	"trivet/internal/base/work"
	"trivet/node/control"
	"trivet/node/sites"
	"trivet/smtp"
	"trivet/storage"
)

// Service runs the applications of all sites.
type Service struct {
	sites      *sites.Service
	store      *storage.Store
	submission func() *smtp.Server // returns nil while the node starts
	pool       *app.Pool
	transport  http.RoundTripper

	mu           sync.Mutex
	environments map[storage.AppEnvironment]*environment
}

var _ sites.Runtime = (*Service)(nil)

// New returns the service of a node.
func New(s *sites.Service, submission func() *smtp.Server) *Service {
	transport := s.Egress().Client().Transport.(*http.Transport)
	transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: app.FetchWindow}
	s.Store.SetSQLBackground(s.Server.Gate.Compute)
	return &Service{sites: s, store: s.Store, submission: submission,
		pool: app.NewPool(app.Self()), transport: transport,
		environments: map[storage.AppEnvironment]*environment{}}
}

// Operations returns the control operations for applications.
func (s *Service) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"site.set":        control.Op(s.set),
		"site.app.show":   control.Op(s.show),
		"site.app.report": control.Op(s.report),
	}
}

// Jobs returns the background work of applications.
func (s *Service) Jobs() []work.Job {
	return []work.Job{
		s.trigger("switch to a deployment", work.Internal, (*environment).switches),
		s.trigger("run a handler of an application", work.External, (*environment).handlers),
		s.trigger("delete expired values", work.Destructive, (*environment).sweeps),
		{Name: "release the applications of removed sites", Effect: work.Internal, EveryNode: true,
			Every: time.Second, Tasks: s.takeRemoved},
	}
}

// Close stops the child processes. Call it after the last request has been served.
func (s *Service) Close() { s.pool.Close() }

// Probe tests the sandbox; see [app.Pool.Probe].
func (s *Service) Probe(ctx context.Context) (landlock bool, err error) { return s.pool.Probe(ctx) }

// takeRemoved forgets the environments of removed sites, and returns the tasks that close them.
func (s *Service) takeRemoved(ctx context.Context) (tasks []work.Task, _ error) {
	s.mu.Lock() // so that no environment is newer than the catalogue
	defer s.mu.Unlock()
	all, err := s.store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	alive := map[int64]bool{}
	for _, site := range all.Sites {
		alive[site.ID] = true
	}
	for key, e := range s.environments {
		if !alive[key.Site] {
			delete(s.environments, key)
			tasks = append(tasks, work.Task{Key: key, Run: work.Func(func(context.Context) { e.close() })})
		}
	}
	return tasks, nil
}

// Serve implements [sites.Runtime].
func (s *Service) Serve(w http.ResponseWriter, r *http.Request, v *hosting.Visit) {
	runner, err := s.environment(v.Site, v.Environment.Name).runnerFor(r.Context(), v.Deployment)
	if err != nil {
		v.Log(sitelog.Error, err.Error())
		http.Error(w, app.ErrUnavailable.Error(), http.StatusServiceUnavailable)
		return
	}
	visitor := app.Visitor{Origin: v.Scheme + "://" + r.Host, Files: v.Files()}
	if v.User.ID != 0 {
		visitor.User = &app.User{ID: v.User.ID, Email: v.User.Address, Name: v.User.Name}
	}
	if wall, changed := runner.Limits[app.Wall]; changed {
		v.Extend(3 * time.Duration(wall)) // waiting for a slot and starting may each take as long
	}
	runner.Serve(w, r, visitor)
}
