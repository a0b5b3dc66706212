package hosting

import (
	"net/http"
	"net/netip"

	"trivet/auth"
	"trivet/storage"
)

// Basic is like [Server.Login] but does not return the identity.
//
// Deprecated: Use Login. The identity is needed to end a request when its password is revoked.
func (s *Server) Basic(
	r *http.Request, client netip.Addr, service auth.Service,
) (storage.Account, error) {
	account, _, err := s.Login(r, client, service)
	return account, err
}
