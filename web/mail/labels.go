package mail

import (
	"context"
	"net/http"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/label"
	"trivet/web/mail/query"
)

// prefLabels lists the labels that an account's menus offer. Messages may have others.
const prefLabels = service.LabelsPreference

var errLabel = web.Refusal(storage.KindInvalid, "mail.problem-label")

// editLabels replaces the account's list of labels with the result of edit.
func (m *backend) editLabels(
	ctx context.Context, v *web.Visit, edit func(label.Set) label.Set,
) error {
	prefs, err := m.store.Preferences(ctx, v.Account.ID)
	if err != nil {
		return err
	}
	if edited := edit(label.Parse(prefs[prefLabels])).String(); edited != prefs[prefLabels] {
		return m.store.SetPreference(ctx, v.Account.ID, prefLabels, edited)
	}
	return nil
}

// LinkedLabels returns the account's labels and those in the list, which may have come with an import, a
// mail client or a colleague.
func (p *pageData) LinkedLabels() label.Set {
	if p.List == nil {
		return p.Labels
	}
	return p.List.withRowLabels(p.Labels)
}

// addLabel adds a label to the account's list.
func (m *backend) addLabel(ctx context.Context, v *web.Visit, l label.Label) error {
	if !l.Valid() {
		return errLabel
	}
	return m.editLabels(ctx, v, func(all label.Set) label.Set {
		all = all.With(string(l))
		slices.SortFunc(all, func(a, b label.Label) int {
			return strings.Compare(query.Fold(a.Name()), query.Fold(b.Name()))
		})
		return all
	})
}

// label gives the messages the label in the action's argument, or a new one from the form.
func (a *action) label(ctx context.Context) error {
	l := label.Label(a.argument)
	if l == "" {
		l, _ = label.New(a.request.PostFormValue("label")) // checked below
	}
	if !l.Valid() {
		return errLabel
	}
	if err := changeFlags(service.AddFlags(0, string(l)))(a, ctx); err != nil {
		return err
	}
	return a.addLabel(ctx, a.visit, l)
}

func (a *action) unlabel(ctx context.Context) error {
	return changeFlags(service.RemoveFlags(0, a.argument))(a, ctx)
}

// changeLabels adds a label, or removes one from the account's messages and from its list.
func (m *settingsPages) changeLabels(r *http.Request, v *web.Visit) error {
	ctx, removed := r.Context(), r.PostFormValue("remove")
	if removed == "" {
		l, _ := label.New(r.PostFormValue("label")) // addLabel checks it
		return m.addLabel(ctx, v, l)
	}

	text := label.Label(removed).Name() + ": " + v.T("mail.label-confirm")
	if err := web.Ask(r, web.Question{Text: text, Button: "mail.remove", Back: r.URL.Path}); err != nil {
		return err
	}
	if err := m.user(v).RemoveKeyword(ctx, removed); err != nil {
		return err
	}
	return m.editLabels(ctx, v, func(all label.Set) label.Set {
		return slices.DeleteFunc(all, label.Label(removed).Is)
	})
}
