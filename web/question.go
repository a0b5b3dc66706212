package web

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"regexp"
)

// Question is the error with which a handler stops to ask, before a form does what cannot be undone. The shell
// answers with a page that repeats the form, and the page's script shows that in a dialog.
type Question struct {
	Text   string // translated; the first question in it is the heading
	Button string // the catalogue key of the answer that goes on, if Yes says too little
	Back   string // the path to which Cancel leads

	form url.Values
	// See [Upload.AskCharset] for these.
	charsets *CharsetChoice
	kept     string // the file in Base64
}

func (q *Question) Error() string { return q.Text }

// Ask returns a question, or nil if the request is the answer to it. The form must have no secret.
func Ask(r *http.Request, q Question) error {
	if IsAnswer(r) {
		return nil
	}

	q.form = maps.Clone(r.PostForm)
	return &q
}

// IsAnswer reports whether the user has agreed to a posted form.
func IsAnswer(r *http.Request) bool { return r.PostFormValue("sure") != "" }

// questionParts splits any text after its first question.
var questionParts = regexp.MustCompile(`(?s)^(.*?(?:[?؟] |$))(.*)`)

func (s *Shell) showQuestion(w http.ResponseWriter, r *http.Request, v *Visit, q *Question) error {
	parts := questionParts.FindStringSubmatch(q.Text)
	data := struct {
		Heading, Effects     string
		Action, Button, Back string
		Form                 url.Values
		Charsets             *CharsetChoice
		Kept                 string
	}{parts[1], parts[2], r.URL.RequestURI(), cmp.Or(q.Button, "admin.sure-yes"), q.Back, q.form, q.charsets, q.kept}

	return s.Render(w, r, v, View{Title: "admin.sure-title", Page: s.pages.question, Data: data, Status: http.StatusConflict, Narrow: true})
}
