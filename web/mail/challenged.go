package mail

import (
	"net/http"

	"trivet/storage"
	"trivet/web"
)

// challengedPage lists the account's mail that waits for its senders to confirm it.
type challengedPage struct{ Messages []storage.KeptCopy }

func (m *backend) listChallenged(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if m.challenged == nil {
		return web.ErrNotFound
	}

	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	messages, err := m.challenged.Waiting(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}

	p.Challenged = &challengedPage{messages}
	return m.render(w, r, v, p, "mail.challenged", http.StatusOK)
}

func (m *backend) releaseChallenged(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if m.challenged == nil {
		return web.ErrNotFound
	}

	if err := m.challenged.Release(r.Context(), parseID(r.PathValue("id")), v.Account.ID); err != nil {
		return err
	}
	return redirect(w, r, withResult("/mail/challenged", "released"))
}
