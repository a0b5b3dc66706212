package sites

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"

	"trivet/internal/storage/restore"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
)

// restorer gives sites their data back.
type restorer struct{ sites *Service }

// Attach is the operation that gives a site a database.
var Attach = control.Spec[Attachment, *storage.Site]{Name: "site.attach", Args: "NAME DATABASE",
	Summary: "Make an existing database that of a site"}

// Attachment is the input of [Attach].
type Attachment struct {
	Name        string `json:"name"`
	Database    string `json:"database"`
	Environment string `json:"on" help:"the environment; empty: production"`
}

func (r restorer) attach(ctx context.Context, in Attachment) (*storage.Site, error) {
	site, err := r.sites.Authorize(ctx, in.Name, storage.SiteOwner)
	err = cmp.Or(err, r.sites.requireAdministrator(ctx, "attach a database"), CheckEnvironment(&in.Environment))
	if err == nil {
		site, err = r.sites.WithEnvironment(ctx, site, in.Environment)
	}
	if err != nil {
		return nil, err
	}
	return r.sites.changed(ctx, in.Name, r.sites.Store.Sites.Attach(ctx, site.ID, in.Environment, in.Database))
}

// recreate adds a site from a backup, without its data.
func (r restorer) recreate(ctx context.Context, in storage.Site) (*storage.Site, error) {
	hosts := cmp.Or(in.Environment(storage.Production), &storage.SiteEnvironment{}).Hosts
	if err := r.sites.checkSetup(ctx, Setup{Hosts: hosts, Rules: &in.Rules}); err != nil {
		return nil, err
	}
	if _, err := r.sites.LoginKey(ctx); err != nil {
		return nil, err
	}
	return r.sites.changed(ctx, in.Name, r.sites.Store.Sites.Recreate(ctx, &in))
}

// RestoreHandler returns the control socket's handler for [restore.PathDeployment].
func RestoreHandler(s *Service) http.HandlerFunc { return restorer{s}.serveDeployment }

func (r restorer) serveDeployment(w http.ResponseWriter, request *http.Request) {
	var in restore.Deployment
	var result *Result
	decoder := json.NewDecoder(request.Body)
	err := decoder.Decode(&in)
	if err == nil {
		opens := request.URL.Query().Get("keep_closed") == "false"
		result, err = r.restoreDeployment(request.Context(), in, opens, tar.NewReader(io.MultiReader(decoder.Buffered(), request.Body)))
	}
	_, _ = io.Copy(io.Discard, request.Body) // the client sends all before it reads
	r.sites.parts.Journal.NoteChange(journal.OperatorName, "site.restore", in.Site, err)
	control.Respond(w, control.WithLists(result), err)
}

// restoreDeployment switches an environment to a deployment from a backup. As in a rollback,
// nothing is built and no migration runs.
func (r restorer) restoreDeployment(ctx context.Context, in restore.Deployment, opens bool, files *tar.Reader) (*Result, error) {
	site, err := r.sites.Store.Sites.ByName(ctx, in.Site)
	if err != nil {
		return nil, err
	}
	number, err := findDeployment(ctx, r.sites.Store, site, in)
	if err == nil && number == 0 {
		number, err = storeDeployment(ctx, r.sites.Store, site, in, files)
	}
	if err == nil && in.Values != nil {
		in.Values.Of = storage.AppEnvironment{Site: site.ID, Name: in.Environment}
		err = r.sites.Store.Apps.Change(ctx, *in.Values)
	}
	if err != nil {
		return nil, err
	}
	return r.sites.switchTo(r.sites.Dispatcher.Begin(ctx), Switch{Site: site, Rollback: true, opens: opens}, in.Environment, number)
}

// findDeployment returns the number of an equal deployment that the site still has, or 0.
func findDeployment(ctx context.Context, store *storage.Store, site *storage.Site, in restore.Deployment) (int, error) {
	for _, d := range site.Deployments {
		files, err := store.Sites.Files(ctx, d.ID)
		if err != nil {
			return 0, err
		}
		if d.Trusted == in.Trusted && maps.EqualFunc(files, in.Files,
			func(a, b storage.SiteFile) bool { return a.Hash == b.Hash }) {
			return d.Number, nil
		}
	}
	return 0, nil
}

func storeDeployment(
	ctx context.Context, store *storage.Store, site *storage.Site, in restore.Deployment, files *tar.Reader,
) (int, error) {
	draft := store.Sites.NewDraft()
	for range in.Files {
		file, err := files.Next()
		if err == nil {
			err = draft.Add(ctx, file.Name, files)
		}
		if err != nil {
			return 0, fmt.Errorf("receive the deployment: %w", err)
		}
	}
	return draft.Commit(ctx, site.ID, journal.OperatorName, in.Trusted)
}
