package collections

import (
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"path"

	"trivet/dav/migrate"
	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/web"
)

// Attach sets the response headers for a download of events, tasks or cards.
func (q *Request) Attach(name string, kind collection.Kind) {
	mediaType, extension := "text/calendar", ".ics"
	if kind == collection.Cards {
		mediaType, extension = "text/vcard", ".vcf"
	}
	q.Writer.Header().Set("Content-Type", mediaType+"; charset=utf-8")
	q.Writer.Header().Set("Content-Disposition",
		mime.FormatMediaType("attachment", map[string]string{"filename": name + extension}))
}

func (p *page) export() error {
	p.Attach(p.One.Name(), p.One.Kind)
	if p.User.Export(p.Context(), p.One.ID, p.Writer) != nil {
		panic(http.ErrAbortHandler) // a partial file must not look complete
	}
	return nil
}

// importFile imports an uploaded file, or asks for its charset.
func (p *page) importFile() error {
	upload, err := web.ReadUpload(p.Request.Request)
	if err != nil || upload.File == http.NoBody {
		return Invalid("collection.no-file")
	}

	user := p.User.Partial(upload.Fields.Has("partial"))
	bring := user.Import
	if groupware.IsDefault(p.One.Collection) {
		bring = user.ImportByName
	}
	result, err := bring(p.Context(), p.One.ID, upload.File, upload.Charset())
	err = upload.AskCharset(p.Request.Request, path.Dir(p.URL.Path), err)
	_, _ = io.Copy(io.Discard, p.Body) // browsers read the response only after sending everything
	if _, asks := errors.AsType[*web.Question](err); asks {
		return err
	}
	return p.report(result, err)
}

func (p *page) pull() error {
	ctx, cancel := context.WithTimeout(p.Context(), transferTime)
	defer cancel()
	return p.report(p.protocol.Pull(ctx, p.Transport, migrate.Source{
		URL: p.Text("url"), User: p.Text("user"), Password: p.PostForm.Get("password"),
	}, p.User))
}

// report shows an import's results, even if it failed partway.
func (p *page) report(r groupware.Imported, failure error) error {
	if failure == nil || r.Found > 0 {
		p.Imported = &r
	}
	if err := p.list(p.Kinds); err != nil {
		return err
	}
	return p.render(failure)
}
