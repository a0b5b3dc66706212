package web

import (
	"context"
	"net/http"
	"time"

	"trivet/auth"
)

// Federation is the shell's view of single sign-on, whose pages are at /login/sso.
type Federation interface {
	// Offered reports whether any domain has single sign-on.
	Offered(ctx context.Context) bool
	// Linked reports whether the account has logged in by single sign-on.
	Linked(ctx context.Context, address string) bool
}

// Federate adds single sign-on to the login page. Call it before serving pages. The returned
// function logs in a user whom a provider has authenticated, and redirects to next.
func (s *Shell) Federate(
	f Federation,
) func(w http.ResponseWriter, r *http.Request, who auth.Identity, next string) error {
	s.federation = f
	return func(w http.ResponseWriter, r *http.Request, who auth.Identity, next string) error {
		return s.continueLogin(w, r, who, localPath(next))
	}
}

// SingleSignOn reports whether the login page offers single sign-on.
func (p pageContext) SingleSignOn() bool {
	return p.shell.federation != nil && p.shell.federation.Offered(context.Background())
}

// Federated reports whether the visitor uses single sign-on, and so may have no password to confirm
// changes with.
func (p pageContext) Federated() bool {
	return p.shell.federated(context.Background(), p.Visit)
}

// freshLogin is how long after a single sign-on the user can confirm changes without a password.
const freshLogin = 10 * time.Minute

func (s *Shell) federated(ctx context.Context, v *Visit) bool {
	return s.federation != nil && s.federation.Linked(ctx, v.Account.Address)
}
