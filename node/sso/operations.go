package sso

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"trivet/auth"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/storage"
)

// The operations on providers.
var (
	SetOIDC = control.Spec[OIDC, Providers]{Name: "sso.oidc", Args: "DOMAIN",
		Summary: "Let a domain's users log in through an OpenID provider"}
	SetLDAP = control.Spec[LDAP, Providers]{Name: "sso.ldap", Args: "DOMAIN",
		Summary: "Check a domain's passwords against an LDAP server"}
	List = control.Spec[control.Nothing, Providers]{Name: "sso.list",
		Summary: "List the identity providers"}
	Remove = control.Spec[Removal, control.Removed]{Name: "sso.remove", Args: "DOMAIN oidc|ldap",
		Summary: "Remove an identity provider; accounts stay"}
	Unlink = control.Spec[control.Named, control.Removed]{Name: "sso.unlink", Args: "ADDRESS",
		Summary: "Let an account be linked to another identity at its next login"}
	Sync = control.Spec[control.Nothing, Synced]{Name: "sso.sync",
		Summary: "Update rights from LDAP, and disable or enable accounts as it says",
		Long:    true}
	Confirm = control.Spec[Confirmation, Synced]{Name: "sso.confirm", Args: "DOMAIN COUNT",
		Summary: "Let a synchronization that has stopped disable up to COUNT accounts",
		Long:    true}
	Relink = control.Spec[control.Named, Relinked]{Name: "sso.relink", Args: "DOMAIN",
		Summary: "Keep the links of accounts after their OpenID provider has changed its URL"}
)

// Providers lists all identity providers, without their secrets, and what is wrong with them.
type Providers struct {
	OIDC []OIDC `json:"oidc"`
	LDAP []LDAP `json:"ldap"`

	Problems []health.Result `json:"problems"`
	Stopped  []Confirmation  `json:"stopped"` // synchronizations that wait for [Confirm]
}

// Removal names a provider.
type Removal struct {
	Domain string `json:"domain"`
	Kind   string `json:"kind"`
}

// Operations returns the operations on providers and clients.
func (s *Service) Operations() map[string]control.Operation {
	return control.Merge(
		map[string]control.Operation{
			SetOIDC.Name: setter[OIDC](s, kindOIDC),
			SetLDAP.Name: setter[LDAP](s, kindLDAP),
		},
		List.Bind(s.list), Remove.Bind(s.remove), Sync.Bind(s.sync),
		Confirm.Bind(s.confirm), Relink.Bind(s.relink),
		Unlink.Bind(control.Removing(func(ctx context.Context, address string) error {
			return s.Store.Identities.SetLink(ctx, storage.IdentityLink{Address: address})
		})),
		AddClient.Bind(s.addClient), ListClients.Bind(s.listClients), RotateKey.Bind(s.rotateKey),
		EnableOAuth.Bind(s.enableOAuth),
		DisableOAuth.Bind(func(ctx context.Context, none control.Nothing) (control.Nothing, error) {
			return none, s.Store.Identities.SetOpenClient(ctx, false)
		}),
		RemoveClient.Bind(control.Removing(s.Store.Identities.RemoveClient)),
	)
}

type settings interface {
	rightsOf(groups []string) (rights, error)
	// try tests the server. callback is the domain's redirect URI.
	try(ctx context.Context, callback string) error
}

// setter returns an operation that merges a request into a provider's current settings, and saves
// them if a test of the server succeeds.
func setter[S settings](s *Service, kind string) control.Operation {
	return control.Op(func(ctx context.Context, request json.RawMessage) (p Providers, err error) {
		at := storage.IdentitySource{Kind: kind}
		if at.Domain, err = storage.CanonicalDomain(control.SubjectOf(request)); err != nil {
			return p, err
		}
		var value S
		_, err = s.source(ctx, kind, at.Domain, &value)
		if err != nil && !errors.Is(err, auth.ErrCredentials) {
			return p, err
		}
		if err = json.Unmarshal(request, &value); err == nil {
			_, err = value.rightsOf(nil)
		}
		if err == nil {
			err = value.try(ctx, s.callback(at))
		}
		if err != nil {
			return p, control.Invalid("set up "+kind, "%v; nothing was changed", err)
		}
		if at.Settings, err = json.Marshal(value); err != nil {
			return p, err
		}
		if err := s.Store.Identities.SetSource(ctx, at); err != nil {
			return p, err
		}
		return s.list(ctx, control.Nothing{})
	})
}

func (s *Service) list(ctx context.Context, _ control.Nothing) (p Providers, err error) {
	all, err := s.Store.Identities.Sources(ctx)
	for _, at := range all {
		if at.Kind == kindOIDC {
			var o OIDC
			err = cmp.Or(err, json.Unmarshal(at.Settings, &o))
			o.Domain, o.ClientSecret = at.Domain, ""
			p.OIDC = append(p.OIDC, o)
		} else {
			var l LDAP
			err = cmp.Or(err, json.Unmarshal(at.Settings, &l))
			l.Domain, l.BindPassword = at.Domain, ""
			p.LDAP = append(p.LDAP, l)
		}
		for _, f := range s.problems(ctx, at, statusOf(at)) {
			p.Problems = append(p.Problems, health.ResultOf(f))
		}
		if held := statusOf(at).Held; held > 0 {
			p.Stopped = append(p.Stopped, Confirmation{at.Domain, int64(held)})
		}
	}
	return p, err
}

func (s *Service) remove(ctx context.Context, in Removal) (control.Removed, error) {
	return control.Removed{Removed: in.Kind + " of " + in.Domain},
		s.Store.Identities.SetSource(ctx, storage.IdentitySource{Domain: in.Domain, Kind: in.Kind})
}

// namedSource is [Service.source] for a domain that an administrator has named.
func (s *Service) namedSource(
	ctx context.Context, op, kind, name string, settings any,
) (at storage.IdentitySource, err error) {
	domain, err := storage.CanonicalDomain(name)
	if err == nil {
		at, err = s.source(ctx, kind, domain, settings)
	}
	if errors.Is(err, auth.ErrCredentials) {
		err = &storage.Error{Op: op, Kind: storage.KindNotFound, Hint: "see 'trivet sso list'",
			Err: fmt.Errorf("%s has no provider of the kind %s", domain, kind)}
	}
	return at, err
}
