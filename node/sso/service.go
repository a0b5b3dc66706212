package sso

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/base/textutil"
	"trivet/node/journal"
	"trivet/node/replica"
	"trivet/storage"
)

// The kinds of provider.
const (
	kindOIDC = "oidc"
	kindLDAP = "ldap"
)

// Service provides single sign-on on a node.
type Service struct {
	*replica.Replica
	Issuer *issuer.Issuer

	journal    *journal.Journal
	discovered sync.Map   // by domain
	syncing    sync.Mutex // one synchronization at a time
	logins     *prometheus.CounterVec
}

// New returns the service for a replica.
func New(r *replica.Replica, j *journal.Journal) *Service {
	own := issuer.New(r.Store, r.Now)
	own.Barrier = r.ReadBarrier
	return &Service{Replica: r, Issuer: own, journal: j, logins: newLoginCounter()}
}

func (s *Service) sources(ctx context.Context, kind string) ([]storage.IdentitySource, error) {
	all, err := s.Store.Identities.Sources(ctx)
	return slices.DeleteFunc(slices.Clone(all),
		func(source storage.IdentitySource) bool { return source.Kind != kind }), err
}

// source finds the provider of a domain, or the only provider if domain is empty, and decodes its
// settings. It returns [auth.ErrCredentials] if there is none.
func (s *Service) source(
	ctx context.Context, kind, domain string, settings any,
) (storage.IdentitySource, error) {
	all, err := s.sources(ctx, kind)
	if err != nil {
		return storage.IdentitySource{}, err
	}
	for _, source := range all {
		if source.Domain == domain || domain == "" && len(all) == 1 {
			return source, json.Unmarshal(source.Settings, settings)
		}
	}
	return storage.IdentitySource{}, auth.ErrCredentials
}

// stillConfigured returns a check that the provider which authenticated a login has not been
// removed.
func (s *Service) stillConfigured(at storage.IdentitySource) auth.Check {
	return func(ctx context.Context) (bool, error) {
		domain, err := s.Store.People.CurrentName(ctx, at.Domain)
		if err != nil {
			return false, err
		}
		all, err := s.sources(ctx, at.Kind)
		same := func(source storage.IdentitySource) bool { return source.Domain == domain }
		return slices.ContainsFunc(all, same), err
	}
}

// locate returns the current address and domain of a user name.
func (s *Service) locate(ctx context.Context, user string) (address, domain string, err error) {
	address, err = s.Store.People.CurrentName(ctx, user)
	if storage.KindOf(err) == storage.KindInvalid || !strings.Contains(user, "@") {
		err = auth.ErrCredentials
	}
	return address, textutil.DomainOf(address), err
}

// has reports whether any domain has a provider of that kind. It reports false if the state cannot
// be read.
func (s *Service) has(ctx context.Context, kind string) bool {
	all, _ := s.sources(ctx, kind)
	return len(all) > 0
}

// Offers implements [auth.Federation].
func (s *Service) Offers(ctx context.Context) (passwords, tokens bool) {
	clients, _ := s.Store.Identities.Clients(ctx) // an unreadable state offers none
	return s.has(ctx, kindLDAP), s.has(ctx, kindOIDC) ||
		slices.ContainsFunc(clients, func(c storage.OAuthClient) bool { return c.Mail })
}

// conclude counts a login and explains its failure.
func (s *Service) conclude(kind string, err error) error {
	s.countLogin(kind, err)
	return s.explain(kind, err)
}

// explain logs why a login failed, which the client is not told.
func (s *Service) explain(kind string, err error) error {
	switch {
	case err == nil, err == auth.ErrCredentials, err == auth.ErrDisabled:
	case errors.Is(err, auth.ErrCredentials):
		s.Log.Info("single sign-on was refused", "kind", kind, "reason", err)
		return auth.ErrCredentials
	default:
		s.Log.Warn("single sign-on is not available", "kind", kind, "error", err)
	}
	return err
}
