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
		Summary: "Let users log in from any mail client with OAuth"}
	DisableOAuth = control.Spec[control.Nothing, control.Nothing]{Name: "sso.oauth.off",
		Summary: "Allow only the clients that you have added, and revoke the others' devices"}
)

// OAuth is the input of [EnableOAuth].
type OAuth struct {
	Issuer string `json:"issuer" help:"https://HOST of this server; in a cluster, a name that leads to all nodes"`
}

func (s *Service) enableOAuth(ctx context.Context, in OAuth) (out Registered, err error) {
	const op = "turn OAuth on"

	out.ID = oauth.OpenClient
	out.Issuer, err = s.ChooseIssuer(ctx, op, in.Issuer)
	if err != nil {
		return out, err
	}
	return out, s.Store.Identities.SetOpenClient(ctx, true)
}

// ChooseIssuer sets and returns the issuer for programs that register themselves. An empty url stands
// for the present issuer, or else the public name.
func (s *Service) ChooseIssuer(ctx context.Context, op, url string) (string, error) {
	now, err := s.listClients(ctx, control.Nothing{})
	if err != nil {
		return "", err
	}

	if len(now.Clients) == 0 && url != "" {
		now.Issuer = "" // devices keep working as long as the former name does
	}
	return s.settleIssuer(ctx, op, now.Issuer, url)
}

// isBuiltIn reports whether a client stands for programs that register themselves.
func isBuiltIn(c storage.OAuthClient) bool { return isOpen(c) || c.Name == oauth.AssistantClient }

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
