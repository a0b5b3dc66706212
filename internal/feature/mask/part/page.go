package part

import (
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"trivet/internal/base/sidebar"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

const path = "/account/masks"

type page struct {
	masks
	shell    *web.Shell
	template *template.Template
}

type view struct {
	Masks   []directory.Mask
	Limit   int
	New     string // the address that has just been made
	Problem string
}

func (m masks) mount(shell *web.Shell) error {
	p := page{m, shell, shell.LazyPage(templates, "templates/masks.html")}
	shell.AddSettings(sidebar.Mail, sidebar.Link{Path: path, Label: "mask.title"})

	user := web.Access{Role: web.User, Edits: true}
	shell.Mount("GET "+path, user, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error { return p.render(w, r, v, nil) })
	shell.Mount("POST "+path, user, p.create)
	shell.Mount("POST "+path+"/change", user, p.change)
	return nil
}

func (p page) render(w http.ResponseWriter, r *http.Request, v *web.Visit, refusal error) error {
	all, err := p.Store.Masks.List(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}

	data := &view{Masks: all, Limit: p.limit()}
	if made := r.URL.Query().Get("new"); slices.ContainsFunc(all, func(m directory.Mask) bool { return m.Address == made }) {
		data.New = made
	}

	shown := web.View{Title: "mask.title", Page: p.template, Data: data, Refusal: refusal}
	if refusal != nil {
		summary, more := v.Wrong(refusal)
		data.Problem, shown.Status = summary+" "+more, web.StatusOf(refusal)
	}
	return p.shell.Render(w, r, v, shown)
}

func (p page) create(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	made, err := p.add(r.Context(), Request{v.Account.Address, strings.TrimSpace(r.PostFormValue("note"))})
	if err != nil {
		return p.render(w, r, v, err)
	}

	http.Redirect(w, r, path+"?new="+url.QueryEscape(made.Address), http.StatusSeeOther)
	return nil
}

func (p page) change(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx := r.Context()
	mask, err := p.Store.Masks.Get(ctx, r.PostFormValue("address"))
	switch do := r.PostFormValue("do"); {
	case err != nil && storage.KindOf(err) != storage.KindNotFound:
	case mask.Owner != v.Account.Address:
		return web.ErrNotFound
	case do == "remove":
		if err := web.Ask(r, web.Question{Text: v.T("mask.remove-sure", mask.Address), Back: path}); err != nil {
			return err
		}
		err = p.Store.RemoveAlias(ctx, mask.Address)
	case do == "on", do == "off":
		err = p.Store.Masks.Set(ctx, mask.Address, nil, new(do == "off"))
	default:
		err = p.Store.Masks.Set(ctx, mask.Address, new(strings.TrimSpace(r.PostFormValue("note"))), nil)
	}
	if err != nil {
		return p.render(w, r, v, err)
	}

	http.Redirect(w, r, path, http.StatusSeeOther)
	return nil
}
