package sso

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"trivet/auth/openid"
	"trivet/node/clock"
	"trivet/storage"
	pages "trivet/web/sso"
)

// status is the replicated result of the latest contacts with a provider.
type status struct {
	Error string `json:"error,omitempty"` // of the last check, or of a login since
	// Refusal is the provider's refusal of Trivet at the last browser login. A check that passes does
	// not clear it, because a check without a user sees less.
	Refusal string `json:"refusal,omitempty"`
	Held    int    `json:"held,omitempty"`    // accounts that a stopped synchronization would disable
	Enabled int    `json:"enabled,omitempty"` // out of so many
	Hidden  int    `json:"hidden,omitempty"`  // entries whose status the bind DN cannot read
}

func statusOf(at storage.IdentitySource) (st status) {
	_ = json.Unmarshal([]byte(at.Status), &st) // empty until something has gone wrong
	return st
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return fmt.Sprintf("%.500s", err)
}

// setStatus changes the status of a provider. It writes nothing if that makes no difference.
func (s *Service) setStatus(ctx context.Context, at storage.IdentitySource, change func(*status)) {
	now, err := s.source(ctx, at.Kind, at.Domain, new(struct{}))
	if err != nil || !bytes.Equal(now.Settings, at.Settings) {
		return
	}
	st := statusOf(now)
	change(&st)
	if st == statusOf(now) {
		return
	}
	text, err := json.Marshal(st)
	if err == nil {
		err = s.Store.Identities.SetStatus(ctx, at, string(text))
	}
	if err != nil && ctx.Err() == nil {
		s.Log.Warn("cannot record the status of single sign-on", "domain", at.Domain, "error", err)
	}
}

// noteOutage records that a login could not use the provider, which makes the leader check it.
func (s *Service) noteOutage(ctx context.Context, at storage.IdentitySource, err error) {
	s.setStatus(ctx, at, func(st *status) {
		if st.Error == "" {
			st.Error = errorText(err)
		}
	})
}

// noteLogin records whether an OpenID provider has accepted Trivet when it redeemed a code.
func (s *Service) noteLogin(ctx context.Context, at storage.IdentitySource, err error) {
	if err == nil {
		s.setStatus(ctx, at, func(st *status) { *st = status{} })
	} else if errors.Is(err, openid.ErrSetup) {
		s.setStatus(ctx, at, func(st *status) {
			if st.Refusal == "" {
				st.Refusal = errorText(err)
			}
		})
	}
}

const checkEvery = 15 * time.Minute

// Run checks the providers periodically while this node is the leader, and every minute those that
// fail. For LDAP that is needed because sessions and app passwords do not consult it.
func (s *Service) Run(ctx context.Context) {
	due := false
	schedule := s.AsLeader(checkEvery, func(context.Context) { due = true })
	clock.Every(ctx, time.Minute, s.AsLeader(0, func(ctx context.Context) {
		schedule(ctx)
		s.checkAll(ctx, due)
		due = false
	}))
}

// checkAll checks the providers that have failed, and the others too if they are due.
func (s *Service) checkAll(ctx context.Context, due bool) {
	all, _ := s.Store.Identities.Sources(ctx) // none while the state cannot be read
	for _, at := range all {
		if !due && statusOf(at).Error == "" {
			continue
		}
		if err := s.check(ctx, at); err != nil && ctx.Err() == nil {
			s.Log.Warn("the check of an identity provider has failed", "kind", at.Kind,
				"domain", at.Domain, "error", err)
		}
	}
}

func (s *Service) check(ctx context.Context, at storage.IdentitySource) error {
	if at.Kind == kindLDAP {
		return s.syncDomain(ctx, at, 0, new(Synced))
	}
	err := s.try(ctx, at)
	s.setStatus(ctx, at, func(st *status) { st.Error = errorText(err) })
	return err
}

// try tests a provider with its stored settings.
func (s *Service) try(ctx context.Context, at storage.IdentitySource) error {
	var value settings = new(OIDC)
	if at.Kind == kindLDAP {
		value = new(LDAP)
	}
	if err := json.Unmarshal(at.Settings, value); err != nil {
		return err
	}
	if err := s.Gate.CheckConnect(); err != nil {
		return err
	}
	return value.try(ctx, s.callback(at))
}

// callback returns a domain's redirect URI.
func (s *Service) callback(at storage.IdentitySource) string {
	return "https://" + s.PublicName() + pages.CallbackPath + at.Domain
}
