package part

import (
	"html/template"
	"net/http"
	"slices"
	"strconv"

	"trivet/internal/auth/oauth"
	"trivet/internal/feature/assistant"
	"trivet/storage"
	"trivet/web"
)

// choiceForm holds the fields with which a user chooses what an assistant reads.
type choiceForm struct {
	assistant.Choice
	Name     string
	Readable []storage.Database
	outdated bool // a posted database is not readable
}

// Has reports whether a database is ticked.
func (f choiceForm) Has(id int64) bool { return slices.Contains(f.Databases, id) }

// scope returns "" unless the form has a valid choice.
func (f choiceForm) scope() string {
	if f.outdated {
		return ""
	}
	return f.Scope()
}

// readChoice returns the posted form. Nothing is ticked at first, whatever a link says.
func readChoice(s *storage.Store, r *http.Request, v *web.Visit) (f choiceForm, err error) {
	f.Name = r.PostFormValue("name")
	f.Mail = r.PostFormValue("mail") != ""

	f.Readable, err = assistant.Readable(r.Context(), s, v.Account)
	for _, d := range f.Readable {
		if slices.Contains(r.PostForm["database"], strconv.FormatInt(d.ID, 10)) {
			f.Databases = append(f.Databases, d.ID)
		}
	}

	f.outdated = len(f.Databases) != len(r.PostForm["database"])
	return f, err
}

// Consent is the page of OAuth on which a user connects an assistant.
type Consent struct {
	store *storage.Store
	page  *template.Template
}

// NewConsent returns the page.
func NewConsent(shell *web.Shell, store *storage.Store) Consent {
	return Consent{store, shell.LazyPage(files, "templates/consent.html", "templates/choice.html")}
}

// View returns the page for a request.
func (c Consent) View(r *http.Request, v *web.Visit, asked oauth.Consent) (web.View, error) {
	form, err := readChoice(c.store, r, v)
	data := struct {
		oauth.Consent
		Form choiceForm
	}{asked, form}
	return web.View{Title: "assistant.consent", Page: c.page, Data: data, Narrow: true}, err
}

// Scope returns the scope for the posted form, or "" if it has no valid choice.
func (c Consent) Scope(r *http.Request, v *web.Visit) (string, error) {
	form, err := readChoice(c.store, r, v)
	return form.scope(), err
}
