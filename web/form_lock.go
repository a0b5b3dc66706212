package web

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/storage"
	"trivet/web/internal/htmlform"
)

// maxSaveWait limits how long a save waits for other saves of its form.
const maxSaveWait = 30 * time.Second

// formKey identifies the stored values that a form edits.
type formKey struct {
	path, form string
	page       string // rendered under the lock, so a slow one must not hold up the forms of others
	account    int64  // set for a user's settings, whose paths are the same for all users
}

// formKeyOf returns the key of a posted form.
func (s *Shell) formKeyOf(r *http.Request, v *Visit, seen htmlform.Stamp) formKey {
	key := formKey{path: strings.ToLower(r.URL.Path), form: seen.Form()}
	key.page, _, _ = strings.Cut(strings.ToLower(seen.Page), "?")
	for _, page := range slices.Concat(s.settings[:]...) {
		if below(r.URL.Path, page.Path) {
			key.account = v.Account.ID
		}
	}
	return key
}

// formLocks holds a lock for each form that is being saved at this node.
type formLocks struct {
	held concurrent.Map // from formKey to a channel that is closed on release
}

// lock waits until no other request saves the form.
func (l *formLocks) lock(ctx context.Context, key formKey) (unlock func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, maxSaveWait)
	defer cancel()

	released := make(chan struct{})
	for {
		other, taken := l.held.LoadOrStore(key, released)
		if !taken {
			return func() {
				l.held.Delete(key)
				close(released)
			}, nil
		}

		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, Refusal(storage.KindUnavailable, "wrong.unavailable")
		}
	}
}
