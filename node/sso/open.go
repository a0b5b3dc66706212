package sso

import (
	"context"
	"slices"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/node/control"
	"trivet/storage"
)

// The operations that open Trivet's provider to all mail programs, and close it.
var (
	EnableOAuth = control.Spec[OAuth, Registered]{Name: "sso.oauth.on",
		Summary: "Let users log in from any mail program with OAuth"}
	DisableOAuth = control.Spec[control.Nothing, control.Nothing]{Name: "sso.oauth.off",
		Summary: "Allow only the clients that you have added, and revoke the others' devices"}
)

// OAuth is the input of [EnableOAuth].
type OAuth struct {
	Issuer string `json:"issuer" help:"https://HOST of this server; in a cluster, a name that leads to all nodes"`
}

func (s *Service) enableOAuth(ctx context.Context, in OAuth) (out Registered, err error) {
	const op = "turn OAuth on"
	if !s.Store.Identities.KeepsDevices() {
		return out, control.Invalid(op, "this needs feature level %d; upgrade all nodes", newLevel)
	}
	now, err := s.listClients(ctx, control.Nothing{})
	if err != nil {
		return out, err
	}
	if len(now.Clients) == 0 && in.Issuer != "" {
		now.Issuer = "" // devices keep working as long as the former name does
	}
	if out.Issuer, err = s.settleIssuer(ctx, op, now.Issuer, in.Issuer); err != nil {
		return out, err
	}
	out.ID = oauth.OpenClient
	return out, s.Store.Identities.SetOpenClient(ctx, true)
}

func isOpen(c storage.OAuthClient) bool { return c.Name == oauth.OpenClient }

// OpenIssuer implements [auth.TokenIssuer]. It returns "" if the state cannot be read.
func (s *Service) OpenIssuer(ctx context.Context) (url string) {
	if clients, _ := s.Store.Identities.Clients(ctx); slices.ContainsFunc(clients, isOpen) {
		url, _ = s.Issuer.URL(ctx)
	}
	return url
}

// OwnToken implements [auth.TokenIssuer].
func (s *Service) OwnToken(ctx context.Context, token string) (v auth.Voucher, own bool, err error) {
	if v, own, err = s.Issuer.Vouch(ctx, token); own {
		err = s.conclude(kindOIDC, err)
	}
	return v, own, err
}
