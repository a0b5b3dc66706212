// Package question asks before a form does what cannot be undone. The form has the hidden field "ask", and
// the answer repeats the form without it. With script, the question appears in a dialog.
package question

import (
	"embed"
	"html/template"
	"maps"
	"net/http"
	"net/url"

	"trivet/web"
)

//go:embed question.html
var files embed.FS

// Question is the error with which a handler stops to ask.
type Question struct {
	Text   string // translated
	Button string // the catalogue key of the answer that goes on
	Back   string // the path to which Cancel leads

	Action string     // set by [Ask]
	Form   url.Values // set by [Ask]
}

func (q *Question) Error() string { return q.Text }

// Ask returns a question, or nil if the request is the answer to it.
func Ask(r *http.Request, q Question) error {
	if !r.PostForm.Has("ask") {
		return nil
	}

	q.Action, q.Form = r.URL.RequestURI(), maps.Clone(r.PostForm)
	q.Form.Del("ask")
	q.Form.Del("_seen")
	return &q
}

// Page shows questions.
type Page struct {
	shell *web.Shell
	page  *template.Template
}

// NewPage returns the page for a shell.
func NewPage(shell *web.Shell) Page { return Page{shell, shell.LazyPage(files, "question.html")} }

// Show answers a form with a question.
func (p Page) Show(w http.ResponseWriter, r *http.Request, v *web.Visit, q *Question) error {
	return p.shell.Render(w, r, v, web.View{Title: q.Button, Page: p.page, Data: q, Status: http.StatusConflict, Narrow: true})
}
