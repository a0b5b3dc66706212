package mail

import (
	"errors"
	"net/http"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// unsubscribe removes the visitor from the mailing list that a message came from.
//
// It sends a one-click request (RFC 8058), for which the message must be validly signed. For other
// messages, the page links to a draft or to the list's page instead.
func (m *composer) unsubscribe(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if err := web.Ask(r, web.Question{Text: v.T("mail.leave-confirm"), Button: "mail.leave", Back: backPath(r)}); err != nil {
		return err
	}

	err := m.user(v).Unsubscribe(r.Context(), parseRef(r.PostFormValue("sel")))
	if failure, ok := errors.AsType[*service.UnsubscribeError](err); ok {
		return web.Refusal(storage.KindInvalid, "mail.not-left", failure.URL)
	} else if err != nil {
		return err
	}
	return redirect(w, r, withResult(backPath(r), "left"))
}
