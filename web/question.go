package web

import (
	"net/http"
	"net/url"
)

// question holds the data of the page that asks before a form's action.
type question struct {
	Text, Action, Back string
	Form               url.Values
}

// Confirm reports whether the user has agreed to the posted action. If not, it answers with a page that asks
// text, and either repeats the form or leads to the path back. The form must have no secret.
func (s *Shell) Confirm(w http.ResponseWriter, r *http.Request, v *Visit, text, back string) (bool, error) {
	if r.PostFormValue("sure") != "" {
		return true, nil
	}

	data := question{text, r.URL.RequestURI(), back, r.PostForm}
	return false, s.Render(w, r, v, View{Title: "admin.sure-title", Page: s.pages.question, Data: data, Narrow: true})
}
