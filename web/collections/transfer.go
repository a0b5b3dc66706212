package collections

import (
	"context"
	"io"
	"mime"
	"net/http"

	"trivet/dav/migrate"
	"trivet/groupware"
	"trivet/storage/collection"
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

// importFile reads a form whose only field is the file.
func (p *page) importFile() error {
	parts, err := p.MultipartReader()
	var file io.Reader
	if err == nil {
		file, err = parts.NextPart()
	}
	if err != nil {
		return Invalid("collection.no-file")
	}
	bring := p.User.Import
	if groupware.IsDefault(p.One.Collection) {
		bring = p.User.ImportByName
	}
	result, err := bring(p.Context(), p.One.ID, file, "")
	_, _ = io.Copy(io.Discard, p.Body) // browsers read the response only after sending everything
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
