package hosting

import (
	"context"
	"net/http"
	"slices"

	"trivet/auth"
	"trivet/storage"
)

// login ends a visit when its user's credential, role or access is revoked. This matters because
// WebSockets and streams can last for hours.
type login struct {
	cancel   context.CancelCauseFunc // cancels the request; nil if it has no credentials
	watch    *auth.Connection        // nil until somebody has logged in
	admitted []target
}

// cancelable returns the request with a context that a revocation can cancel.
func (l *login) cancelable(r *http.Request) *http.Request {
	if r.Header["Cookie"] == nil && r.Header["Authorization"] == nil {
		return r
	}
	var ctx context.Context
	ctx, l.cancel = context.WithCancelCause(r.Context())
	return r.WithContext(ctx)
}

func (l *login) end() {
	l.watch.Release()
	if l.cancel != nil {
		l.cancel(nil)
	}
}

// enter makes an account the user of the visit.
func (v *Visit) enter(account storage.Account, who auth.Identity) {
	v.User = account
	v.login.watch = who.Watch(http.NewResponseController(v.exchange), v.login.cancel)
	v.requireAdmission()
}

// requireAdmission arranges for the visit to end when its user loses access to the environment or
// to any path admitted so far.
func (v *Visit) requireAdmission(targets ...target) {
	v.login.admitted = append(v.login.admitted, targets...)
	if v.login.watch == nil {
		return
	}
	server, site, name, user := v.server, v.site.ID, v.Name, v.User.ID
	admitted := slices.Clone(v.login.admitted)
	v.login.watch.Require(func(ctx context.Context) (bool, error) {
		e := server.table(ctx).environment(site, name)
		if e == nil {
			return false, nil
		}
		return e.admits(ctx, user, admitted)
	})
}

// environment returns a site's named environment, or nil.
func (t *table) environment(site int64, name string) *environment {
	i := slices.IndexFunc(t.catalogue.Sites, func(s *storage.Site) bool { return s.ID == site })
	if i < 0 {
		return nil
	}
	if e := t.catalogue.Sites[i].Environment(name); e != nil && len(e.Hosts) > 0 {
		return t.hosts[e.Hosts[0]]
	}
	return nil
}

// admits reports whether the roles and current rules allow an account to access the given paths.
func (e *environment) admits(ctx context.Context, id int64, targets []target) (bool, error) {
	store := e.server.cfg.Store
	account, err := store.Account(ctx, id)
	if err != nil || !e.Public && !e.site.RoleOf(account).Includes(storage.SiteViewer) {
		return false, err
	}
	current, err := e.load(ctx, 0)
	if err != nil {
		return false, err
	}
	for _, rule := range current.rules {
		if rule.Allow == nil || !slices.ContainsFunc(targets, func(t target) bool { return t.guardedBy(rule) }) {
			continue
		}
		if allowed, err := current.allows(ctx, store, rule, account); !allowed {
			return false, err
		}
	}
	return true, nil
}
