package sso

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"trivet/auth"
	"trivet/auth/openid"
	"trivet/storage"
	pages "trivet/web/sso"
)

// OIDC holds the settings of a domain's OpenID provider.
type OIDC struct {
	Policy
	openid.Settings
}

func (o OIDC) try(ctx context.Context, callback string) error {
	if len(o.Rights) > 0 && !o.SendsGroups() {
		return errors.New(`tokens from Google list no groups; remove the rights with --right "", ` +
			"or give them to addresses with --groups-claim email")
	}
	p, err := openid.Discover(ctx, o.Settings)
	if err != nil {
		return err
	}
	return p.Check(ctx, callback)
}

// rediscoverAfter is how long a discovery document is used, since a provider may move its endpoints.
const rediscoverAfter = time.Hour

// provider is an OpenID provider whose discovery document has been fetched.
type provider struct {
	*openid.Provider
	source   storage.IdentitySource
	settings OIDC
	fetched  time.Time
}

func (p provider) callback(origin string) string {
	return origin + pages.CallbackPath + p.source.Domain
}

func (s *Service) provider(ctx context.Context, domain string) (p provider, err error) {
	if p.source, err = s.source(ctx, kindOIDC, domain, &p.settings); err != nil {
		return p, err
	}
	if err := s.Gate.CheckConnect(); err != nil {
		return p, err
	}
	kept, _ := s.discovered.Load(p.source.Domain)
	known, usable := kept.(provider)
	usable = usable && bytes.Equal(known.source.Settings, p.source.Settings)
	if usable && time.Since(known.fetched) < rediscoverAfter {
		p.Provider = known.Provider
		return p, nil
	}
	if p.Provider, err = openid.Discover(ctx, p.settings.Settings); err != nil {
		s.noteOutage(ctx, p.source, err)
		if !usable {
			return p, err
		}
		p.Provider = known.Provider // its keys still verify tokens during an outage
	}
	p.fetched = time.Now()
	s.discovered.Store(p.source.Domain, p)
	return p, nil
}

// providerOf returns the OpenID provider for a user. user may be empty if there is only one
// provider.
func (s *Service) providerOf(ctx context.Context, user string) (provider, error) {
	_, domain, err := s.locate(ctx, user)
	if err != nil && user != "" {
		return provider{}, err
	}
	return s.provider(ctx, domain)
}

// Offered implements [pages.Providers].
func (s *Service) Offered(ctx context.Context) bool { return s.has(ctx, kindOIDC) }

// Linked implements [pages.Providers].
func (s *Service) Linked(ctx context.Context, address string) bool {
	link, err := s.Store.Identities.LinkOf(ctx, kindOIDC, address)
	return err == nil && link.Subject != ""
}

// Begin implements [pages.Providers].
func (s *Service) Begin(ctx context.Context, address, origin string) (string, pages.Login, error) {
	p, err := s.providerOf(ctx, address)
	if err != nil {
		return "", pages.Login{}, s.explain(kindOIDC, err)
	}
	url, flow := p.Begin(p.callback(origin))
	return url, pages.Login{Flow: flow, Domain: p.source.Domain}, nil
}

// Finish implements [pages.Providers].
func (s *Service) Finish(
	ctx context.Context, l pages.Login, origin, code, remote string,
) (auth.Identity, error) {
	account, err := s.finish(ctx, l, origin, code)
	outcome := auth.OutcomeSuccess
	switch {
	case errors.Is(err, auth.ErrCredentials):
		outcome = auth.OutcomeCredentials
	case err != nil:
		outcome = auth.OutcomeUnavailable
	case account.Disabled:
		outcome, err = auth.OutcomeDisabled, auth.ErrDisabled
	}
	from, _ := netip.ParseAddrPort(remote) // net/http wrote it
	s.journal.NoteLogin(auth.Attempt{Remote: net.TCPAddrFromAddrPort(from), Outcome: outcome,
		Service: auth.ServiceWeb, Account: account.ID, Address: account.Address})
	return auth.Identity{AccountID: account.ID, Address: account.Address}, s.conclude(kindOIDC, err)
}

func (s *Service) finish(
	ctx context.Context, l pages.Login, origin, code string,
) (a storage.Account, err error) {
	if l.Err != nil {
		return a, l.Err
	}
	p, err := s.provider(ctx, l.Domain)
	if err != nil {
		return a, err
	}
	who, err := p.Finish(ctx, p.callback(origin), l.Flow, code)
	s.noteLogin(ctx, p.source, err)
	if err != nil {
		return a, err
	}
	if a, err = s.admitOpenID(ctx, p, who); err != nil {
		return a, err
	}
	if who.GroupsUnknown && len(p.settings.Rights) > 0 {
		s.Log.Warn("the provider did not list the groups, so the rights stay as they are; "+
			"with Entra ID, send app roles or only the assigned groups", "account", a.Address)
		return a, nil
	}
	return a, s.entitle(ctx, p.source, p.settings.Policy, a, who.Groups)
}

// Token implements [auth.Federation]. It changes no rights: access tokens need not list groups.
func (s *Service) Token(ctx context.Context, user, token string) (v auth.Voucher, err error) {
	defer func() { err = s.conclude(kindOIDC, err) }()
	p, err := s.providerOf(ctx, user)
	if err != nil {
		return v, err
	}
	who, err := p.Token(ctx, token)
	if errors.Is(err, openid.ErrSetup) {
		s.noteOutage(ctx, p.source, err)
	}
	if err != nil {
		return v, err
	}
	account, err := s.admitOpenID(ctx, p, who)
	return auth.Voucher{Address: account.Address, Credential: &auth.Credential{
		Kind: auth.KindToken, Expires: who.Expires, Valid: s.stillConfigured(p.source)}}, err
}
