package sites

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"io/fs"
	"net/http"

	"trivet/hosting"
	"trivet/internal/app/workers"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
)

const (
	// PathDeploy is the control socket's route for ZIP uploads, with ?site=NAME&to=ENVIRONMENT, and optionally
	// &keep_closed=false.
	PathDeploy = "/site/deploy"
	// maxUploads limits the uploaded ZIP files on a node's disk at a time.
	maxUploads = 4
)

// ServeDeploy answers [PathDeploy].
func (s *Service) ServeDeploy(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	result, err := s.Deploy(r.Context(), query.Get("site"), query.Get("to"), query.Get("keep_closed") != "false", r.Body)
	_, _ = io.Copy(io.Discard, r.Body) // drain, so that the client sees the error instead of a broken pipe
	control.Respond(w, control.WithLists(result), err)
}

// Deploy creates a deployment from a ZIP file and switches an environment to it. With keepClosed, it refuses one
// that admits more visitors.
func (s *Service) Deploy(
	ctx context.Context, name, environment string, keepClosed bool, zip io.Reader,
) (_ *Result, err error) {
	defer func() { s.parts.Journal.NoteChange(journal.Actor(ctx), "site.deploy", name, err) }()
	ctx = s.Dispatcher.Begin(ctx)

	site, err := s.Authorize(ctx, name, storage.SiteDeployer)
	if err := cmp.Or(err, CheckEnvironment(&environment)); err != nil {
		return nil, err
	}
	own, err := s.ownSlot(ctx)
	if err != nil {
		return nil, err
	}
	for _, slots := range []chan struct{}{own, s.uploads} {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	source, err := s.receive(zip)
	if err != nil {
		return nil, err
	}
	defer func() { source.spool.Close() }()
	if err := s.mayStillDeploy(ctx, name); err != nil {
		return nil, err
	}
	if err := s.repack(ctx, source, environment); err != nil {
		return nil, err
	}
	number, err := s.store(ctx, site, environment, source)
	if err != nil {
		return nil, err
	}
	return s.switchTo(ctx, Switch{Site: site, opens: !keepClosed}, environment, number)
}

// uploader identifies who is limited to one upload at a time, so that nobody holds all slots: an
// account with its tokens, the operator's tokens for one site, or the operator.
type uploader struct{ account, site int64 }

func (s *Service) ownSlot(ctx context.Context) (chan struct{}, error) {
	actor, err := s.Actor(ctx)
	token := bearerOf(ctx)
	who := uploader{account: cmp.Or(actor.ID, token.maker)}
	if who.account == 0 {
		who.site = token.site
	}
	slot, _ := s.uploaders.LoadOrStore(who, make(chan struct{}, 1))
	return slot.(chan struct{}), err
}

// store validates, builds and stores an upload, and returns its deployment number.
func (s *Service) store(ctx context.Context, site *storage.Site, environment string, source *upload) (int, error) {
	d, err := s.examine(ctx, site, source)
	if err != nil {
		return 0, err
	}
	if err := s.keepLevel(ctx, site, environment, d, source); err != nil {
		return 0, err
	}

	built, err := s.build(ctx, d, source)
	if err != nil {
		return 0, err
	}
	draft := s.Store.Sites.NewDraft()
	if err := s.forms.discover(ctx, d, source.Archive, draft); err != nil {
		return 0, err
	}
	for _, path := range source.Paths {
		if err := addFile(ctx, draft, source, path); err != nil {
			return 0, err
		}
	}
	for name, content := range built {
		if err := draft.Add(ctx, BuildFolder+name, bytes.NewReader(content)); err != nil {
			return 0, err
		}
	}
	if d.Manifest != nil {
		if err := draft.Add(ctx, workers.ManifestFile, bytes.NewReader(source.Manifest)); err != nil {
			return 0, err
		}
	}
	return draft.Commit(ctx, site.ID, journal.Actor(ctx), d.Trusted)
}

// examine rejects an upload with server code that would not run, with files that only an .htaccess closes, or with
// rules that are invalid or exceed the uploader's rights.
func (s *Service) examine(ctx context.Context, site *storage.Site, source *upload) (*hosting.Deployment, error) {
	paths := map[string]storage.SiteFile{}
	for _, path := range source.Paths {
		paths[path] = storage.SiteFile{}
	}
	if len(source.Manifest) > 0 {
		paths[workers.ManifestFile] = storage.SiteFile{}
	}
	d, err := hosting.Interpret(paths, func(path string) ([]byte, error) {
		if path == workers.ManifestFile {
			return source.Manifest, nil
		}
		return fs.ReadFile(source, path)
	})
	if err == nil {
		err = cmp.Or(d.Refusal, d.Ambiguous)
	}
	if err == nil {
		err = d.CheckHtaccess(site, source)
	}
	if err != nil {
		return nil, notDeployed(err)
	}
	d.Trusted = s.requireAdministrator(ctx, "deploy") == nil
	return d, s.upstreams.checkUpstreams(ctx, d.Rules(), d.Trusted)
}

func addFile(ctx context.Context, draft *storage.SiteDraft, source fs.FS, path string) error {
	file, err := source.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return draft.Add(ctx, path, file)
}
