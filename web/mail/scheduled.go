package mail

import (
	"net/http"

	"trivet/internal/mail/later"
	"trivet/web"
)

// scheduledPage lists the account's scheduled mail, including that of JMAP and the mail API.
type scheduledPage struct{ Messages []later.Message }

func (m *composer) listScheduled(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	messages, err := m.later.List(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	p.Waiting = &scheduledPage{messages}
	return m.render(w, r, v, p, "mail.scheduled", http.StatusOK)
}

func (m *composer) cancelScheduled(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if err := m.later.Cancel(r.Context(), v.Account.ID, r.PathValue("id")); err != nil {
		return err
	}
	return redirect(w, r, withResult("/mail/scheduled", "canceled"))
}
