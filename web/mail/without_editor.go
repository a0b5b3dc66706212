package mail

import (
	"context"
	"net/http"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/web"
	"trivet/web/mail/richtext"
)

// doEditorsWork completes a draft from a form without script, which has only plain text. It keeps the
// pictures, and gives the text the signature and the logo of the chosen sender. The field "signed" names the
// sender whose signature the form was shown with.
func (m *composer) doEditorsWork(r *http.Request, v *web.Visit, d *postedDraft, all service.Identities, from identity) error {
	text := richtext.Tidy(d.Editable())
	before := text
	if pictures := withoutLogos(d.pictures, identityViews(all)); len(pictures) > 0 {
		text = richtext.AddToOwnWords(text, "<div>"+strings.Join(pictures, "")+"</div>")
	}

	if address := r.PostFormValue("signed"); address != "" {
		shown, err := m.user(v).IdentityFor(r.Context(), all, address)
		if err != nil {
			return err
		}
		text = identity{shown}.replaceSignature(text, from)
	}

	if text == before {
		return nil
	}
	return d.setHTML(text)
}

// replaceSignature puts another identity's signature in place of this one's. One that was edited stays.
func (i identity) replaceSignature(text string, next identity) string {
	signature := richtext.Tidy(next.Editable())
	if i.Editable() == "" && signature != "" {
		return richtext.AddToOwnWords(text, "<div><br></div>"+signature)
	}

	for _, old := range []string{i.Editable(), strings.TrimSuffix(i.Editable(), i.Logo)} {
		if old = richtext.Tidy(old); old != "" && strings.Contains(text, old) {
			return strings.Replace(text, old, signature, 1)
		}
	}
	return text
}

func withoutLogos(pictures []string, identities []identity) []string {
	return slices.DeleteFunc(pictures, func(picture string) bool {
		return slices.ContainsFunc(identities, func(i identity) bool { return strings.Contains(richtext.Tidy(i.Logo), picture) })
	})
}

// Pictures returns how many pictures the text has besides a logo. The plain text field cannot show them.
func (c *composeForm) Pictures() int {
	return len(withoutLogos(richtext.Pictures(richtext.Tidy(c.HTML)), c.Identities))
}

func (m *composer) removePictures(ctx context.Context, v *web.Visit, d *draft) error {
	all, err := m.user(v).Identities(ctx)
	if err != nil {
		return err
	}

	text := richtext.Tidy(d.Editable())
	for _, picture := range withoutLogos(richtext.Pictures(text), identityViews(all)) {
		text = strings.Replace(text, picture, "", 1)
	}
	return d.setHTML(text)
}
