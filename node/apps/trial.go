package apps

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"trivet/app"
	"trivet/hosting"
	"trivet/storage"
)

// TryAll starts the application of each environment in the sandbox, cut off from data and the network,
// and reports those that fail. It needs no running node.
func TryAll(ctx context.Context, store *storage.Store, report func(site, environment string, problem error)) error {
	catalogue, err := store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}

	s := &Service{store: store, pool: app.NewPool(app.Self()), environments: map[storage.AppEnvironment]*environment{}}
	defer s.Close()

	for _, site := range catalogue.Sites {
		for _, e := range site.Environments {
			current, _ := site.Deployment(e.Current().Deployment) // if there is none, it has no files
			if err := s.environment(site, e.Name).try(ctx, current); err != nil {
				report(site.Name, e.Name, err)
			}
		}
	}
	return nil
}

func (e *environment) try(ctx context.Context, stored storage.SiteDeployment) error {
	store := e.service.store
	files, err := store.Sites.Files(ctx, stored.ID)
	if err != nil {
		return err
	}
	d, err := hosting.Interpret(files, func(path string) ([]byte, error) {
		return store.Sites.Read(ctx, files[path], 0, files[path].Size)
	})
	if err != nil || d.App == "" {
		return err
	}

	settings, err := store.Apps.Settings(ctx, e.key)
	if err != nil {
		return err
	}
	c, err := e.programConfig(ctx, d, settings)
	if err != nil {
		return err
	}

	runner := e.service.pool.NewRunner(cutOff(c))
	defer runner.Close()
	return runner.Start(ctx)
}

var errTrial = errors.New("the dry run gives it no data and no network, so try it on a copy of the server")

func cutOff(c app.Config) app.Config {
	c.Database = unreachable{}
	c.D1 = unreachable{}
	c.Transport = unreachable{}
	c.Files = http.NotFoundHandler()
	c.Log = func(string, string) {}
	c.Send = func(context.Context, string, []string, []byte) error { return errTrial }
	c.Storage = func(context.Context, string, json.RawMessage, []byte) (json.RawMessage, *io.LimitedReader, error) {
		return nil, nil, errTrial
	}
	return c
}

// unreachable is a database and a transport that refuse every call.
type unreachable struct{}

func (unreachable) Query(context.Context, app.Statement, *app.Result) error     { return errTrial }
func (unreachable) Batch(context.Context, []app.Statement, []*app.Result) error { return errTrial }
func (unreachable) RoundTrip(*http.Request) (*http.Response, error)             { return nil, errTrial }
