package web

import (
	"context"
	"net/http"
	"time"

	"trivet/auth"
)

// Federation is what the shell knows of single sign-on, whose pages are at /login/sso.
type Federation interface {
	// Offered reports whether any domain has it.
	Offered(ctx context.Context) bool
	// Linked reports whether an account has logged in by it.
	Linked(ctx context.Context, address string) bool
}

// Federate has the login page offer single sign-on, before pages are served. It returns what logs a
// browser in for somebody whom a provider vouches for, and sends it on to a path.
func (s *Shell) Federate(
	f Federation,
) func(w http.ResponseWriter, r *http.Request, who auth.Identity, next string) error {
	s.federation = f
	return func(w http.ResponseWriter, r *http.Request, who auth.Identity, next string) error {
		return s.enter(w, r, who, localPath(next))
	}
}

// SingleSignOn reports whether that is offered.
func (s sight) SingleSignOn() bool {
	return s.shell.federation != nil && s.shell.federation.Offered(context.Background())
}

// Federated reports whether the visitor may have no password to confirm changes with.
func (s sight) Federated() bool {
	return s.shell.federated(context.Background(), s.Visit)
}

// freshLogin is how long a login stands in for that password.
const freshLogin = 10 * time.Minute

func (s *Shell) federated(ctx context.Context, v *Visit) bool {
	return s.federation != nil && s.federation.Linked(ctx, v.Account.Address)
}
