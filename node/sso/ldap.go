package sso

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"trivet/auth"
	"trivet/auth/ldap"
	"trivet/node/clock"
	"trivet/node/control"
	"trivet/storage"
)

// LDAP holds the settings of a domain's LDAP server.
type LDAP struct {
	Policy
	ldap.Settings
}

func (l LDAP) try(context.Context) error {
	conn, err := ldap.Dial(l.Settings)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Check()
}

// HasPassword implements [auth.Federation].
func (s *Service) HasPassword(ctx context.Context, user string) bool {
	if !s.has(ctx, kindLDAP) {
		return false
	}
	_, domain, err := s.locate(ctx, user)
	if err == nil {
		_, err = s.source(ctx, kindLDAP, domain, new(LDAP))
	}
	return err == nil
}

// Password implements [auth.Federation].
func (s *Service) Password(ctx context.Context, user, password string) (v auth.Voucher, err error) {
	defer func() { err = s.explain(kindLDAP, err) }()
	address, domain, err := s.locate(ctx, user)
	if err != nil {
		return v, err
	}
	var settings LDAP
	at, err := s.source(ctx, kindLDAP, domain, &settings)
	if err != nil {
		return v, err
	}
	conn, err := ldap.Dial(settings.Settings)
	if err != nil {
		return v, err
	}
	defer conn.Close()
	entry, err := s.entry(ctx, conn, user, address)
	if err != nil {
		return v, err
	}
	if err := conn.Bind(entry, password); err != nil {
		return v, err
	}
	account, err := s.admit(ctx, at, settings.Policy, entry.Person)
	if err != nil {
		return v, err
	}
	credential := &auth.Credential{Kind: auth.KindPassword, Valid: s.stillConfigured(at)}
	return auth.Voucher{Address: account.Address, Credential: credential},
		s.entitle(ctx, at, settings.Policy, account, entry.Groups)
}

// entry finds a user's LDAP entry by their link, their current address, or the former address that
// they typed.
func (s *Service) entry(
	ctx context.Context, conn *ldap.Conn, user, address string,
) (ldap.Entry, error) {
	link, err := s.Store.Identities.LinkOf(ctx, kindLDAP, address)
	if err != nil {
		return ldap.Entry{}, err
	}
	if link.Subject != "" {
		return conn.BySubject(link.Subject)
	}
	entry, err := conn.ByAddress(address)
	if errors.Is(err, auth.ErrCredentials) && user != address {
		return conn.ByAddress(user)
	}
	return entry, err
}

// Synced is the result of a synchronization with the LDAP servers.
type Synced struct {
	Checked  int      `json:"checked"`
	Disabled []string `json:"disabled"`
}

const syncEvery = 15 * time.Minute

// Run periodically synchronizes accounts with LDAP while this node is the leader. That is needed
// because sessions and app passwords do not consult LDAP.
func (s *Service) Run(ctx context.Context) {
	clock.Every(ctx, time.Minute, s.AsLeader(syncEvery, func(ctx context.Context) {
		if _, err := s.sync(ctx, control.Nothing{}); err != nil && ctx.Err() == nil {
			s.Log.Warn("cannot synchronize accounts with LDAP", "error", err)
		}
	}))
}

func (s *Service) sync(ctx context.Context, _ control.Nothing) (out Synced, err error) {
	all, err := s.sources(ctx, kindLDAP)
	for _, at := range all {
		if failure := s.syncDomain(ctx, at, &out); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", at.Domain, failure))
		}
	}
	if err != nil {
		err = &storage.Error{Op: "compare with LDAP", Kind: storage.KindUnavailable, Err: err}
	}
	return out, err
}

func (s *Service) syncDomain(ctx context.Context, at storage.IdentitySource, out *Synced) error {
	var settings LDAP
	links, err := s.Store.Identities.Links(ctx, at)
	if err = cmp.Or(err, json.Unmarshal(at.Settings, &settings)); err != nil || len(links) == 0 {
		return err
	}
	groups, err := groupsOf(ctx, settings, links)
	if err != nil {
		return err
	}
	var errs []error // one account's error must not keep later ones from being disabled
	for _, link := range links {
		account, err := s.Store.AccountByAddress(ctx, link.Address)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		out.Checked++
		member, found := groups[link.Address]
		if !found && !account.Disabled {
			err = s.Store.SetDisabled(ctx, link.Address, true)
			s.journal.NoteChange(at.Kind, "account.disable", link.Address, err)
			out.Disabled = append(out.Disabled, link.Address)
		}
		errs = append(errs, err, s.entitle(ctx, at, settings.Policy, account, member))
	}
	return cmp.Or(errs...)
}

// groupsOf returns, by address, the groups of the linked users who still exist in LDAP.
func groupsOf(
	ctx context.Context, settings LDAP, links []storage.IdentityLink,
) (map[string][]string, error) {
	conn, err := ldap.Dial(settings.Settings)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	groups := map[string][]string{}
	for _, link := range links {
		entry, err := conn.BySubject(link.Subject)
		if err = cmp.Or(ctx.Err(), err); err == nil {
			groups[link.Address] = entry.Groups
		} else if !errors.Is(err, auth.ErrCredentials) {
			return nil, err
		}
	}
	if len(groups) == 0 {
		return nil, errors.New("nobody was found, so nobody is disabled; check base and filter")
	}
	return groups, nil
}
