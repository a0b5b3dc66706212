package web

import (
	"net/http"
	"net/url"
	"regexp"
)

// question holds the data of the page that asks before a form's action.
type question struct {
	Heading, Effects string
	Action, Back     string
	Form             url.Values
}

// questionParts splits any text after its first question.
var questionParts = regexp.MustCompile(`(?s)^(.*?(?:[?؟] |$))(.*)`)

// Confirm reports whether the user has agreed to the posted action. If not, it answers with a page that asks
// text, and either repeats the form or leads to the path back. The form must have no secret.
func (s *Shell) Confirm(w http.ResponseWriter, r *http.Request, v *Visit, text, back string) (bool, error) {
	if r.PostFormValue("sure") != "" {
		return true, nil
	}

	parts := questionParts.FindStringSubmatch(text)
	data := question{parts[1], parts[2], r.URL.RequestURI(), back, r.PostForm}
	return false, s.Render(w, r, v, View{Title: "admin.sure-title", Page: s.pages.question, Data: data, Narrow: true})
}
