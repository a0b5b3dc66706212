package sso

import (
	"context"
	"slices"
	"strings"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

// The operations on the clients of Trivet's own provider.
var (
	AddClient = control.Spec[NewClient, Registered]{Name: "sso.client.add",
		Args: "NAME REDIRECT-URI...", Summary: "Let a program log its users in through Trivet"}
	ListClients = control.Spec[control.Nothing, Clients]{Name: "sso.client.list",
		Summary: "List the clients"}
	RemoveClient = control.Spec[control.Named, control.Removed]{Name: "sso.client.remove",
		Args: "NAME", Summary: "Remove a client and revoke its tokens"}
	RotateKey = control.Spec[Rotation, Rotated]{Name: "sso.rotate",
		Summary: "Replace the key that signs the tokens of Trivet's own provider"}
)

// Inputs and results of the client operations.
type (
	NewClient struct {
		Name      string   `json:"name"`
		Redirects []string `json:"redirect_uris"`
		Public    bool     `json:"public" help:"the client cannot keep a secret, and must use PKCE"`
		Mail      bool     `json:"mail" help:"the client may request the mail scope; with --public also calendars and contacts"`
		Issuer    string   `json:"issuer" help:"https://HOST of this server, for all clients"`
	}
	Registered struct {
		Issuer string `json:"issuer"`
		ID     string `json:"client_id"`
		Secret string `json:"client_secret,omitempty"`
	}
	Rotation struct {
		Revoke bool `json:"revoke" help:"also revoke all tokens of earlier keys and all devices, as after a leak"`
	}
	Rotated struct {
		KeyID string `json:"key_id"`
	}
	Clients struct {
		Issuer  string                `json:"issuer"`
		Clients []storage.OAuthClient `json:"clients"`
		OAuth   bool                  `json:"oauth"` // see [EnableOAuth]
	}
)

const opAddClient = "add a client"

func (s *Service) addClient(ctx context.Context, in NewClient) (out Registered, err error) {
	for _, uri := range in.Redirects {
		if !auth.SecureURL(uri) && !(in.Public && oauth.Native(uri)) {
			return out, control.Invalid(opAddClient, "%q is no https URL without a fragment; "+
				"a public client may also have one like com.example.mail:/callback", uri)
		}
	}
	now, err := s.listClients(ctx, control.Nothing{})
	if err != nil {
		return out, err
	}
	if out.Issuer, err = s.settleIssuer(ctx, opAddClient, now.Issuer, in.Issuer); err != nil {
		return out, err
	}
	out.ID = in.Name
	out.Secret, err = s.Store.Identities.AddClient(ctx, storage.OAuthClient{Name: in.Name,
		Redirects: in.Redirects, Public: in.Public, Mail: in.Mail})
	return out, err
}

// settleIssuer returns the issuer URL. If clients know none yet, it sets url, which defaults to the
// public name.
func (s *Service) settleIssuer(ctx context.Context, op, known, url string) (string, error) {
	switch url = strings.TrimSuffix(url, "/"); {
	case known != "" && (url == "" || url == known):
		return known, nil
	case known != "":
		return "", control.Invalid(op, "other clients know this server as %s; "+
			"remove them to change that", known)
	case url == "" && s.LinkHost() != "":
		url = "https://" + s.LinkHost()
	}
	if !auth.SecureURL(url) || strings.Count(url, "/") != 2 ||
		strings.Contains(url, "?") {
		return "", control.Invalid(op, "give the issuer as https://HOST")
	}
	return url, s.Issuer.SetURL(ctx, url)
}

func (s *Service) listClients(ctx context.Context, _ control.Nothing) (c Clients, err error) {
	if c.Clients, err = s.Store.Identities.Clients(ctx); len(c.Clients) > 0 {
		c.Issuer, err = s.Issuer.URL(ctx)
	}
	c.OAuth = slices.ContainsFunc(c.Clients, isOpen)
	c.Clients = slices.DeleteFunc(slices.Clone(c.Clients), isBuiltIn)
	return c, err
}

func (s *Service) rotateKey(ctx context.Context, in Rotation) (out Rotated, err error) {
	out.KeyID, err = s.Issuer.Rotate(ctx, in.Revoke)
	if err == nil && in.Revoke {
		_, err = s.Store.Identities.RevokeDevices(ctx, directory.AllAccounts, 0)
	}
	return out, err
}
