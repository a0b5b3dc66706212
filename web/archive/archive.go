package archive

import (
	"context"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"strconv"
	"strings"

	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

type pages struct {
	shell *web.Shell
	store *storage.Store
	page  *template.Template
}

// Mount adds the archive pages to a shell. Searches and downloads use POST, so that following a
// link cannot log an access in an auditor's name.
func Mount(shell *web.Shell, store *storage.Store) error {
	page := shell.LazyPage(templates, "templates/archive.html")
	p, user := pages{shell, store, page}, web.Access{Role: web.User}
	shell.Mount("GET /archive", user, p.search)
	shell.Mount("POST /archive", user, p.search)
	shell.Mount("POST /archive/message", user, p.download)
	shell.AddNav(web.NavItem{Path: "/archive", Label: "archive.title", Role: web.User,
		Unless: func(v *web.Visit) bool {
			auditor, err := store.IsAuditor(context.Background(), v.Account.ID)
			return err != nil || !auditor
		}})
	return nil
}

type view struct {
	storage.ArchiveQuery
	storage.ArchiveFound
	Domains  []string
	Searched bool
	Problem  string
}

func (p pages) search(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	field := func(name string) string { return strings.TrimSpace(r.PostFormValue(name)) }
	data := view{Searched: r.Method == http.MethodPost, ArchiveQuery: storage.ArchiveQuery{
		Domain: field("domain"), Text: field("text"), Account: field("account"),
		Since: field("since"), Until: field("until"), After: number(r, "after")}}
	if data.Domains, err = p.store.Archive.Audited(r.Context(), v.Account.ID); err != nil {
		return err
	}
	if data.Searched {
		data.ArchiveFound, err = p.store.Archive.Search(r.Context(), v.Account.ID,
			data.ArchiveQuery)
	}

	page := web.View{Title: "archive.title", Page: p.page, Narrow: true}
	if kind := storage.KindOf(err); kind == storage.KindInvalid || kind == storage.KindNotFound {
		page.Refusal, page.Status, data.Searched = err, web.StatusOf(err), false
		data.Problem, _ = v.Wrong(err)
	} else if err != nil {
		return err
	}
	page.Data = data
	return p.shell.Render(w, r, v, page)
}

// number parses an integer form field. It returns 0 if the field is missing or invalid.
func number(r *http.Request, name string) int64 {
	n, _ := strconv.ParseInt(r.PostFormValue(name), 10, 64)
	return n
}

func (p pages) download(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	id := number(r, "id")
	body, err := p.store.Archive.Open(r.Context(), v.Account.ID, r.PostFormValue("domain"), id)
	if err != nil {
		return err
	}
	defer body.Close()
	w.Header().Set("Content-Type", "message/rfc822")
	w.Header().Set("Content-Length", strconv.FormatInt(body.Size(), 10))
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%d.eml", id))
	_ = body.WriteRange(w, 0, body.Size()) // Content-Length lets the client detect truncation
	return nil
}
