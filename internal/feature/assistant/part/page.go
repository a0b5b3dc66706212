package part

import (
	"cmp"
	"embed"
	"html/template"
	"net"
	"net/http"
	"time"

	"trivet/internal/auth/oauth"
	"trivet/internal/base/sidebar"
	"trivet/internal/feature/assistant"
	"trivet/node/control"
	"trivet/node/sso"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var files embed.FS

const path = "/account/assistants"

// reuseShown is how long the page explains a revocation that the user has not asked for.
const reuseShown = 14 * 24 * time.Hour

// listPage shows a user's assistants. Administrators also turn the feature on and off there.
type listPage struct {
	assistants
	shell *web.Shell
	page  *template.Template
}

// listView holds the data of the page.
type listView struct {
	Endpoint
	Assistants []Details
	Form       choiceForm
	MayAdd     bool   // the login is recent enough to make a token
	Token      string // a new one, which is shown once
	Problem    string
	refusal    error // that Problem describes, if there is one
	Revoked    bool
	Reused     string // the program that was lately revoked for using a token twice
	ReusedAt   time.Time
}

func (a assistants) mount(shell *web.Shell) error {
	p := listPage{a, shell, shell.LazyPage(files, "templates/assistants.html", "templates/choice.html")}
	shell.AddSettings(sidebar.Device, sidebar.Link{Path: path, Label: "assistant.title"})

	user := web.Access{Role: web.User}
	shell.Mount("GET "+path, user, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		return p.render(w, r, v, listView{Revoked: r.URL.Query().Has("revoked")})
	})
	shell.Mount("POST "+path, user, p.makeToken)
	shell.Mount("POST "+path+"/remove", user, p.revoke)
	shell.Mount("POST "+path+"/allow", web.Access{Role: web.Administrator}, p.toggle)
	return nil
}

func (p listPage) mayAdd(v *web.Visit) bool {
	return p.Now().Sub(v.Session.Created) <= oauth.ConsentWindow
}

func (p listPage) render(w http.ResponseWriter, r *http.Request, v *web.Visit, data listView) error {
	ctx := r.Context()
	endpoint, statusErr := p.status(ctx, control.Nothing{})
	form, formErr := readChoice(p.Store, r, v)
	all, err := assistant.List(ctx, p.Store, v.Account)
	if err := cmp.Or(statusErr, formErr, err); err != nil {
		return err
	}

	reuse, at, err := p.Store.LastChange(ctx, v.Account.ID, "oauth.device.reuse")
	if err != nil {
		return err
	}
	if p.Now().Sub(at) < reuseShown {
		data.Reused, data.ReusedAt = reuse.Text, at
	}

	data.Endpoint = endpoint
	data.Form = form
	data.MayAdd = p.mayAdd(v)
	for _, a := range all {
		calls, err := p.Store.Assistants.Calls(ctx, v.Account.ID, a.ID)
		if err != nil {
			return err
		}
		data.Assistants = append(data.Assistants, Details{a, calls})
	}

	view := web.View{Title: "assistant.title", Page: p.page, Data: data, Refusal: data.refusal}
	if data.Problem != "" {
		view.Status = http.StatusBadRequest
	}
	return p.shell.Render(w, r, v, view)
}

// refuse shows an error that the user can correct on the page, and returns any other.
func (p listPage) refuse(w http.ResponseWriter, r *http.Request, v *web.Visit, err error) error {
	if kind := storage.KindOf(err); kind != storage.KindInvalid && kind != storage.KindTooLarge {
		return err
	}

	summary, more := v.Wrong(err)
	return p.render(w, r, v, listView{Problem: summary + " " + more, refusal: err})
}

func (p listPage) makeToken(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	form, err := readChoice(p.Store, r, v)
	switch {
	case err != nil:
		return err
	case !p.mayAdd(v):
		return p.render(w, r, v, listView{Problem: v.T("assistant.log-in-again")})
	case form.scope() == "":
		return p.render(w, r, v, listView{Problem: v.T("assistant.choose")})
	}

	made, err := p.addToken(r.Context(), v.Account, form.Name, form.scope())
	if err != nil {
		return p.refuse(w, r, v, err)
	}

	p.note(r, v, Add.Name, form.Name)
	return p.render(w, r, v, listView{Token: made.Token})
}

func (p listPage) revoke(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if err := web.Ask(r, web.Question{Text: v.T("oauth.revoke-sure", r.PostFormValue("name")), Back: path}); err != nil {
		return err
	}

	done, err := p.remove(r.Context(), Ref{v.Account.Address, r.PostFormValue("id")})
	if err != nil {
		return err
	}

	p.note(r, v, Remove.Name, done.Removed)
	http.Redirect(w, r, path+"?revoked", http.StatusSeeOther)
	return nil
}

func (p listPage) toggle(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	operation := r.PostFormValue("do")
	switch operation {
	case On.Name:
		_, err = p.turnOn(r.Context(), sso.OAuth{Issuer: r.PostFormValue("issuer")})
	case Off.Name:
		_, err = p.turnOff(r.Context(), control.Nothing{})
	default:
		err = web.ErrNotFound
	}
	if err != nil {
		return p.refuse(w, r, v, err)
	}

	p.note(r, v, operation, "")
	http.Redirect(w, r, path, http.StatusSeeOther)
	return nil
}

// note records a change in the audit log.
func (p listPage) note(r *http.Request, v *web.Visit, operation, subject string) {
	remote, _, _ := net.SplitHostPort(r.RemoteAddr) // net/http sets a valid address
	p.Store.Note(storage.JournalEntry{Kind: storage.JournalChange, Node: p.ID(), Account: v.Account.ID,
		Address: v.Account.Address, Remote: remote, Service: operation, Outcome: "done", Text: subject})
}
