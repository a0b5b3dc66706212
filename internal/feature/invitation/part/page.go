package part

import (
	"embed"
	"html/template"
	"net/http"

	"trivet/internal/auth/choose"
	"trivet/internal/feature/invitation"
	"trivet/node/journal"
	"trivet/node/replica"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

const maxForm = 16 << 10

type page struct {
	*replica.Replica
	shell    *web.Shell
	template *template.Template
}

// form holds the data of the page. Address is empty if the link is not valid.
type form struct {
	Token, Address string
	Problem        string // a key of the catalogue
}

func mount(r *replica.Replica, shell *web.Shell) error {
	p := page{r, shell, shell.LazyPage(templates, "templates/invitation.html")}
	anyone := web.Access{Role: web.Anyone, Body: maxForm}
	shell.Mount("GET "+invitation.Path, anyone, p.show)
	shell.Mount("POST "+invitation.Path, anyone, p.redeem)
	return nil
}

// show changes nothing, because mail scanners follow links.
func (p page) show(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, err := p.find(r)
	return p.render(w, r, v, f, err)
}

func (p page) find(r *http.Request) (f form, err error) {
	f.Token = r.URL.Query().Get("token")
	if err = p.ReadBarrier(r.Context()); err == nil {
		f.Address, err = p.Store.PasswordLinks.Invited(r.Context(), f.Token, p.Now())
	}
	return f, err
}

// redeem starts no session. The browser posts the same form to the login, which asks for a second factor.
func (p page) redeem(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, err := p.find(r)
	if err == nil {
		f.Problem, err = p.setPassword(r, f)
	}
	if err != nil || f.Problem != "" {
		return p.render(w, r, v, f, err)
	}

	journal.New(p.Replica).NoteChange(f.Address, "account.password", f.Address, nil)
	http.Redirect(w, r, "/login", http.StatusTemporaryRedirect)
	return nil
}

func (p page) setPassword(r *http.Request, f form) (problem string, _ error) {
	password := r.PostFormValue("password")
	if password != r.PostFormValue("again") {
		return "account.passwords-differ", nil
	}

	current, err := p.Store.Credentials(r.Context(), f.Address)
	if err != nil {
		return "", err
	}

	verifier, problem := choose.Password(password, current)
	if problem != "" {
		return problem, nil
	}
	return "", p.Store.PasswordLinks.Redeem(r.Context(), f.Token, verifier)
}

func (p page) render(w http.ResponseWriter, r *http.Request, v *web.Visit, f form, err error) error {
	view := web.View{Title: "invite.title", Page: p.template, Data: f, Narrow: true}
	switch {
	case err != nil && storage.KindOf(err) != storage.KindNotFound:
		return err
	case err != nil:
		view.Data, view.Status = form{}, http.StatusGone
	case f.Problem != "":
		view.Status = http.StatusBadRequest
	}
	return p.shell.Render(w, r, v, view)
}
