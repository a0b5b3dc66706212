package sites

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"

	"trivet/hosting"
	"trivet/hosting/archive"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
)

const (
	// PathDeploy is the control socket's route for ZIP uploads, with ?site=NAME&to=ENVIRONMENT.
	PathDeploy = "/site/deploy"
	// maxUploads limits the uploaded ZIP files on a node's disk at a time.
	maxUploads = 4
	spoolStep  = 16 << 20
)

// ServeDeploy answers [PathDeploy].
func (s *Service) ServeDeploy(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	result, err := s.Deploy(r.Context(), query.Get("site"), query.Get("to"), r.Body)
	_, _ = io.Copy(io.Discard, r.Body) // drain, so that the client sees the error instead of a broken pipe
	control.Respond(w, control.WithLists(result), err)
}

// Deploy creates a deployment from a ZIP file and switches an environment to it.
func (s *Service) Deploy(
	ctx context.Context, name, environment string, zip io.Reader,
) (_ *Result, err error) {
	defer func() { s.parts.Journal.NoteChange(journal.Actor(ctx), "site.deploy", name, err) }()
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
	spool, err := os.CreateTemp(s.Dir.Path("local/spool"), "site-*")
	if err != nil {
		return nil, err
	}
	defer spool.Close()
	source, err := s.receive(spool, zip)
	if err == nil {
		err = s.mayStillDeploy(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	number, err := s.store(ctx, site, source)
	if err != nil {
		return nil, err
	}
	return s.switchTo(ctx, site, environment, number, false)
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

// receive copies an upload to a file, which is unlinked first so that a crash cannot leave it
// behind.
func (s *Service) receive(spool *os.File, zip io.Reader) (*archive.Archive, error) {
	size, err := int64(0), os.Remove(spool.Name())
	for err == nil && size <= archive.MaxBytes {
		if err := s.Room(); err != nil {
			return nil, &storage.Error{Op: "deploy", Kind: storage.KindDiskFull, Err: err}
		}
		var n int64
		n, err = io.CopyN(spool, zip, spoolStep)
		size += n
	}
	if err != io.EOF {
		return nil, invalid("receive the ZIP",
			cmp.Or(err, fmt.Errorf("the upload is larger than %d GiB", archive.MaxBytes>>30)))
	}
	source, err := archive.Open(spool, size)
	if err != nil {
		return nil, invalid("nothing was deployed", err)
	}
	return source, nil
}

// store validates, builds and stores an upload, and returns its deployment number.
func (s *Service) store(
	ctx context.Context, site *storage.Site, source *archive.Archive,
) (int, error) {
	d, err := s.examine(ctx, source)
	if err != nil {
		return 0, err
	}
	built, err := s.build(ctx, d, source)
	if err != nil {
		return 0, err
	}
	draft := s.Store.Sites.NewDraft()
	if err := s.forms.discover(ctx, d, source, draft); err != nil {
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
	return draft.Commit(ctx, site.ID, journal.Actor(ctx), d.Trusted)
}

// examine rejects an upload with server code that would not run, or with rules that are invalid or
// exceed the uploader's rights.
func (s *Service) examine(
	ctx context.Context, source *archive.Archive,
) (*hosting.Deployment, error) {
	paths := map[string]storage.SiteFile{}
	for _, path := range source.Paths {
		paths[path] = storage.SiteFile{}
	}
	d, err := hosting.Interpret(paths,
		func(path string) ([]byte, error) { return fs.ReadFile(source, path) })
	if err == nil {
		err = d.Refusal
	}
	if err != nil {
		return nil, invalid("nothing was deployed", err)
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
