package sql

import (
	"html/template"
	"net/http"
	"strings"

	"trivet/internal/storage/restore"
	"trivet/storage"
	"trivet/web"
)

// restorer serves the page that copies a database as it was at an earlier time.
type restorer struct {
	console   *Console
	databases restore.Databases
	page      *template.Template
}

type restorePage struct {
	restore.History
	Name, At, Problem string
	refusal           error
}

// RestoreBy mounts the page that restores copies of databases.
func (c *Console) RestoreBy(databases restore.Databases) {
	s := restorer{c, databases, c.shell.LazyPage(templates, "templates/restore.html")}
	c.shell.Mount("GET /sql/{database}/restore", web.Access{Role: web.User}, s.show)
	c.shell.Mount("POST /sql/{database}/restore", web.Access{Role: web.User}, s.begin)
}

func (s restorer) show(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	return s.render(w, r, v, restorePage{}, http.StatusOK)
}

func (s restorer) render(w http.ResponseWriter, r *http.Request, v *web.Visit, p restorePage, status int) (err error) {
	p.Name = r.PathValue("database")
	if p.History, err = s.databases.History(r.Context(), v.Account.ID, p.Name); err != nil {
		return err
	}
	return s.console.shell.Render(w, r, v, web.View{Title: "continuous.title", Page: s.page, Data: p, Status: status, Refusal: p.refusal})
}

// begin asks for a copy of the database as of the form's time, or shows the form again with the
// refusal.
func (s restorer) begin(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	name := r.PathValue("database")
	p := restorePage{At: r.PostFormValue("at")}
	at, err := restore.ParseLocal(p.At, v.Zone)
	if err != nil {
		p.refusal = web.NewPhrase("continuous.outside")
		p.Problem = v.T("continuous.outside")
		return s.render(w, r, v, p, http.StatusBadRequest)
	}

	key := strings.TrimSpace(r.PostFormValue("identity"))
	key = key[max(strings.LastIndex(key, "AGE-SECRET-KEY-"), 0):] // a whole key file may be pasted
	if err = s.databases.CopyAsOf(r.Context(), v.Account.ID, name, at, key); err == nil {
		s.console.audit(v, "backup.restore", name, "done")
		http.Redirect(w, r, r.URL.Path, http.StatusSeeOther)
		return nil
	}
	if storage.KindOf(err) == storage.KindInternal {
		return err
	}

	p.refusal = err
	problem, detail := v.Wrong(err)
	p.Problem = problem + " " + detail
	return s.render(w, r, v, p, web.StatusOf(err))
}
