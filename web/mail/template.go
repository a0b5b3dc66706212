package mail

import (
	"cmp"
	"context"
	"net/http"
	"regexp"

	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/richtext"
)

// snippetTemplate is the kind of snippet that holds a template.
const snippetTemplate = "template"

// insertTemplate puts a template above a draft's text, and sets the subject if that is empty.
func (m *composer) insertTemplate(ctx context.Context, v *web.Visit, d *draft, name string) error {
	t, err := m.store.Snippet(ctx, v.Account.ID, snippetTemplate, name)
	if err != nil || t.HTML == "" {
		return cmp.Or(err, web.ErrNotFound)
	}
	d.Subject = cmp.Or(d.Subject, t.Subject)
	return d.setHTML(t.HTML + d.Editable())
}

// signatureStart finds the line above a signature in tidy HTML.
var signatureStart = regexp.MustCompile(`<div>--[ \x{a0}]?</div>`)

// saveTemplate saves the text above a draft's signature as a template.
func (m *composer) saveTemplate(ctx context.Context, v *web.Visit, d *draft, name string) error {
	t := storage.Snippet{
		Account: v.Account.ID, Kind: snippetTemplate, Name: cmp.Or(oneLine(name), d.Subject),
		Subject: d.Subject, HTML: richtext.Tidy(signatureStart.Split(d.Editable(), 2)[0]),
	}
	if t.Name == "" || len(t.Name) > maxName || t.HTML == "" {
		return web.Refusal(storage.KindInvalid, "mail.problem-template")
	}
	return m.store.SetSnippet(ctx, t)
}

func (m *settingsPages) removeTemplate(r *http.Request, v *web.Visit) error {
	return m.store.SetSnippet(r.Context(), storage.Snippet{
		Account: v.Account.ID, Kind: snippetTemplate, Name: r.PostFormValue("remove"),
	})
}
