package mail

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// challengedPage lists the account's mail that waits for its senders to confirm it.
type challengedPage struct{ Messages []storage.KeptCopy }

// prefDismissed lists the ids of the challenged messages that an account does not want to see. They still
// arrive if their senders confirm them.
const prefDismissed = "mail.dismissed"

// unconfirmed returns the ids of the challenged messages that the visitor has not dismissed.
func (m *backend) unconfirmed(ctx context.Context, v *web.Visit, prefs map[string]string) ([]int64, error) {
	if m.challenged == nil {
		return nil, nil
	}

	ids, err := m.challenged.WaitingIDs(ctx, v.Account.ID)
	dismissed := strings.Fields(prefs[prefDismissed])
	return slices.DeleteFunc(ids, func(id int64) bool { return slices.Contains(dismissed, idText(id)) }), err
}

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

	hidden := func(k storage.KeptCopy) bool { return !slices.Contains(p.Unconfirmed, k.ID) }
	p.Challenged = &challengedPage{slices.DeleteFunc(messages, hidden)}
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

// dismissChallenged hides a message, or with "do=undo" shows it again. It forgets the ids of those that are gone.
func (m *backend) dismissChallenged(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if m.challenged == nil {
		return web.ErrNotFound
	}

	ctx, id, undo := r.Context(), idText(parseID(r.PathValue("id"))), r.PostFormValue("do") == "undo"
	waiting, err := m.challenged.WaitingIDs(ctx, v.Account.ID)
	if err != nil {
		return err
	}
	prefs, err := m.store.Preferences(ctx, v.Account.ID)
	if err != nil {
		return err
	}

	dismissed := slices.DeleteFunc(strings.Fields(prefs[prefDismissed]), func(other string) bool {
		return other == id || !slices.Contains(waiting, parseID(other))
	})
	next := "/mail/challenged"
	if !undo {
		dismissed = append(dismissed, id)
		next = actionResult{Action: "dismissed", Undo: []string{id}}.addTo(next)
	}
	if err := m.store.SetPreference(ctx, v.Account.ID, prefDismissed, strings.Join(dismissed, " ")); err != nil {
		return err
	}
	return redirect(w, r, next)
}
