package sites

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"path"

	"trivet/app"
	"trivet/hosting/archive"
	"trivet/internal/app/project"
	"trivet/internal/base/crypt"
	"trivet/node/control"
	"trivet/storage"
)

const spoolStep = 16 << 20

// upload is a validated ZIP file on this node's disk.
type upload struct {
	*archive.Archive
	project.Packed
	spool crypt.File
}

func notDeployed(cause error) error { return control.Invalid("nothing was deployed", "%w", cause) }

// receive copies an upload to a file without a name, which the caller closes.
func (s *Service) receive(zip io.Reader) (_ *upload, err error) {
	u := new(upload)
	if u.spool, err = crypt.Spool(s.Dir.Path("local/spool"), "site-*"); err != nil {
		return nil, err
	}
	if err := s.fill(u, zip); err != nil {
		u.spool.Close()
		return nil, err
	}
	return u, nil
}

func (s *Service) fill(u *upload, zip io.Reader) error {
	var size int64
	var err error
	for err == nil && size <= archive.MaxBytes {
		if err := s.Room(); err != nil {
			return &storage.Error{Op: "deploy", Kind: storage.KindDiskFull, Err: err}
		}
		var n int64
		n, err = io.CopyN(u.spool, zip, spoolStep)
		size += n
	}
	if err != io.EOF {
		return control.Invalid("receive the ZIP",
			"%w", cmp.Or(err, fmt.Errorf("the upload is larger than %d GiB", archive.MaxBytes>>30)))
	}
	if u.Archive, err = archive.Open(u.spool, size); err == nil {
		u.Packed, err = project.Unpack(u, app.MaxSource)
	}
	if err != nil {
		return notDeployed(err)
	}
	return nil
}

// repack replaces an upload of a Workers project's source by what the command line would have
// sent. That passes the checks of an upload again, which the files in hidden folders have not yet.
func (s *Service) repack(ctx context.Context, u *upload, environment string) error {
	if len(u.Program)+len(u.Manifest) > 0 {
		return nil
	}
	p, err := project.Open(u.FS, project.Options{Target: environment})
	if err != nil {
		return notDeployed(err)
	}
	if p == nil || p.Manifest == nil {
		return nil
	}
	program, sources, err := s.bundle(ctx, u.FS, p)
	if err != nil {
		return err
	}
	zip, w := io.Pipe()
	defer zip.Close()
	go func() { w.CloseWithError(p.Pack(w, program, sources)) }()
	packed, err := s.receive(zip)
	if err == nil {
		u.spool.Close()
		*u = *packed
	}
	return err
}

func (s *Service) bundle(
	ctx context.Context, files fs.FS, p *project.Project,
) (program []byte, sources []string, err error) {
	if p.Entry == "" {
		return nil, nil, nil
	}
	if s.Runtime == nil {
		return nil, nil, notDeployed(errNoRuntime)
	}
	names, err := archive.List(files, func(name string, _ bool) bool { return path.Base(name) == ".git" })
	if err != nil {
		return nil, nil, notDeployed(err)
	}
	return s.Runtime.Bundle(ctx, files, names, p.Entry, p.Bundling)
}
