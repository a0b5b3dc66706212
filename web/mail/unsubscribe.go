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
// The server sends a one-click request (RFC 8058) if that is validly signed. Otherwise a draft or the
// list's page opens.
func (m *composer) unsubscribe(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	err := m.user(v).Unsubscribe(r.Context(), parseRef(r.PostFormValue("sel")))
	if failure, ok := errors.AsType[*service.UnsubscribeError](err); ok {
		return web.Refusal(storage.KindInvalid, "mail.not-left", failure.URL)
	} else if err != nil {
		return err
	}
	return redirect(w, r, withResult(backPath(r), "left"))
}
