package sso

import (
	"context"
	"errors"
	"fmt"

	"trivet/auth"
	"trivet/auth/ldap"
)

// LDAP holds the settings of a domain's LDAP server.
type LDAP struct {
	Policy
	ldap.Settings
}

func (l LDAP) try(context.Context, string) error {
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
	defer func() { err = s.conclude(kindLDAP, err) }()
	address, domain, err := s.locate(ctx, user)
	if err != nil {
		return v, err
	}
	var settings LDAP
	at, err := s.source(ctx, kindLDAP, domain, &settings)
	if err != nil {
		return v, err
	}
	if err := s.Gate.CheckConnect(); err != nil {
		return v, err
	}
	conn, err := ldap.Dial(settings.Settings)
	if err != nil {
		s.noteOutage(ctx, at, err)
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
	if entry.Blocked(s.Now()) { // not every server enforces its own attributes
		return v, fmt.Errorf("%w: the directory has disabled %s", auth.ErrCredentials, address)
	}
	account, err := s.admit(ctx, at, settings.Policy, entry.Person)
	if err == nil {
		_, err = s.suspensionOf(account, entry.Subject).end(ctx)
	}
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
