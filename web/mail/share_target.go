package mail

import (
	"net/http"
	"strings"

	"trivet/web"
	"trivet/web/mail/richtext"
)

// receiveShare saves what another app shares (Web Share Target) as a draft. It sends nothing.
func (m *composer) receiveShare(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	cleanup, err := parseUpload(r)
	if err != nil {
		return err
	}
	defer cleanup()
	identities, err := m.user(v).Identities(r.Context())
	if err != nil {
		return err
	}
	text, from := r.PostFormValue("text"), identity{identities[0]}
	if link := r.PostFormValue("url"); !strings.Contains(text, link) {
		text = strings.TrimSpace(text + "\n" + link)
	}
	d := &draft{From: from.From(), Subject: headerText(oneLine(r.PostFormValue("title")), maxSubject)}
	d.Files = uploadedAttachments(r, "files")
	if err := d.setHTML(from.withLogo(richtext.Editable(text + from.signatureText()))); err != nil {
		return err
	}
	if err := d.save(r.Context(), m.user(v), m.now()); err != nil {
		return err
	}
	return redirect(w, r, draftPath(d.stored, ""))
}
