package sso

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"trivet/auth"
	"trivet/auth/ldap"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/identity"
)

// Synced is the result of a synchronization with the LDAP servers.
type Synced struct {
	Checked  int      `json:"checked"`
	Disabled []string `json:"disabled"`
	Enabled  []string `json:"enabled"`
}

// Confirmation allows one synchronization of a domain to disable that many accounts.
type Confirmation struct {
	Domain string `json:"domain"`
	Count  int64  `json:"count"`
}

const opSync = "compare with LDAP"

func (s *Service) sync(ctx context.Context, _ control.Nothing) (out Synced, err error) {
	all, err := s.sources(ctx, kindLDAP)
	for _, at := range all {
		err = errors.Join(err, s.syncDomain(ctx, at, 0, &out))
	}
	return out, syncError(out, err)
}

func (s *Service) confirm(ctx context.Context, in Confirmation) (out Synced, err error) {
	at, err := s.namedSource(ctx, opSync, kindLDAP, in.Domain, new(LDAP))
	if err != nil {
		return out, err
	}
	err = s.syncDomain(ctx, at, int(in.Count), &out)
	return out, syncError(out, err)
}

// syncError adds what a failed synchronization has changed all the same.
func syncError(done Synced, err error) error {
	if err == nil {
		return nil
	}
	failure := &storage.Error{Op: opSync, Kind: storage.KindUnavailable, Err: err}
	if len(done.Disabled)+len(done.Enabled) > 0 {
		failure.Hint = fmt.Sprintf("apart from that, %d accounts were disabled and %d enabled",
			len(done.Disabled), len(done.Enabled))
	}
	return failure
}

// syncDomain reads the directory and then follows it, unless that would disable most accounts and
// more than the confirmed number. It records the outcome as the provider's status.
func (s *Service) syncDomain(
	ctx context.Context, at storage.IdentitySource, confirmed int, out *Synced,
) error {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	var settings LDAP
	err := json.Unmarshal(at.Settings, &settings)
	var people []person
	if err == nil {
		people, err = s.survey(ctx, at, settings)
	}
	t := tally(people)
	held := t.suspicious() && len(t.leaving) > confirmed
	if !held {
		for _, p := range people { // one account's error must not keep later ones from being disabled
			err = cmp.Or(err, s.follow(ctx, at, settings.Policy, p, out))
		}
	}
	s.setStatus(ctx, at, func(st *status) {
		st.Error = errorText(err)
		if held {
			st.Held, st.Enabled = len(t.leaving), t.enabled
		} else if err == nil {
			st.Held, st.Enabled, st.Hidden = 0, 0, t.hidden
		}
	})
	if held {
		err = t.refusal(at.Domain)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", at.Domain, err)
	}
	return nil
}

// standing is what a directory says of a person.
type standing int

const (
	missing standing = iota
	blocked          // disabled or expired
	active
)

// person is an account with its standing in the directory.
type person struct {
	identity.Member
	standing standing
	entry    ldap.Entry // the zero value if missing
}

// survey looks up the linked accounts by their IDs. It looks up the other enabled accounts by address,
// because somebody who uses only OpenID Connect or app passwords is never linked to LDAP, and leaves
// out those that have no entry of their own.
func (s *Service) survey(
	ctx context.Context, at storage.IdentitySource, settings LDAP,
) (people []person, err error) {
	members, err := s.Store.Identities.Members(ctx, at)
	if err != nil {
		return nil, err
	}
	if err := s.Gate.CheckConnect(); err != nil {
		return nil, err
	}
	conn, err := ldap.Dial(settings.Settings)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	taken := map[string]bool{}
	for _, m := range members {
		taken[m.Subject] = true
	}
	for _, m := range members {
		if m.Subject == "" && m.Disabled {
			continue
		}
		p, err := s.lookUp(conn, m)
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return nil, err
		}
		if m.Subject != "" ||
			p.standing != missing && !taken[p.entry.Subject] && !p.entry.SharedMailbox() {
			people, taken[p.entry.Subject] = append(people, p), true
		}
	}
	return people, nil
}

func (s *Service) lookUp(conn *ldap.Conn, m identity.Member) (p person, err error) {
	p.Member = m
	if m.Subject != "" {
		p.entry, err = conn.BySubject(m.Subject)
	} else {
		p.entry, err = conn.ByAddress(m.Address)
	}
	switch {
	case errors.Is(err, auth.ErrCredentials):
		return person{Member: m}, nil
	case err != nil:
	case p.entry.Blocked(s.Now()):
		p.standing = blocked
	default:
		p.standing = active
	}
	return p, err
}

// totals summarizes a survey.
type totals struct {
	leaving []string // the enabled accounts that are missing or blocked
	enabled int
	found   int
	hidden  int // entries whose status cannot be read
}

func tally(people []person) (t totals) {
	for _, p := range people {
		if !p.Disabled {
			t.enabled++
			if p.standing != active {
				t.leaving = append(t.leaving, p.Address)
			}
		}
		if p.standing != missing {
			t.found++
			if p.entry.StatusHidden() {
				t.hidden++
			}
		}
	}
	return t
}

// suspicious reports whether a wrong filter or an accident in the directory is likelier than so many
// leavers: nobody was found, or several accounts and more than half would be disabled.
func (t totals) suspicious() bool {
	return t.found == 0 || len(t.leaving) > 1 && 2*len(t.leaving) > t.enabled
}

// namedLeavers limits the addresses in a refusal.
const namedLeavers = 20

func (t totals) refusal(domain string) error {
	names := strings.Join(t.leaving[:min(len(t.leaving), namedLeavers)], ", ")
	if len(t.leaving) > namedLeavers {
		names += ", …"
	}
	return fmt.Errorf("%d of %d accounts are missing or disabled there (%s), so nobody is disabled; "+
		"check the directory, base and filter, or run 'trivet sso confirm %s %[1]d'",
		len(t.leaving), t.enabled, names, domain)
}

// follow makes one account agree with the directory. An unlinked account is left alone while its entry
// is active, because a link would subject it to the rules for rights.
func (s *Service) follow(
	ctx context.Context, at storage.IdentitySource, policy Policy, p person, out *Synced,
) error {
	if p.Subject == "" {
		if p.standing == active {
			return nil
		}
		p.Subject = p.entry.Subject
		if err := s.Store.Identities.SetLink(ctx, p.Link); err != nil {
			return err
		}
	}
	account, err := s.Store.AccountByAddress(ctx, p.Address)
	if err != nil {
		return err
	}
	out.Checked++
	suspension := s.suspensionOf(account, p.Subject)
	change, changed, groups := suspension.begin, &out.Disabled, []string(nil)
	if p.standing == active {
		change, changed, groups = suspension.end, &out.Enabled, p.entry.Groups
	}
	done, err := change(ctx)
	if done {
		*changed = append(*changed, p.Address)
	}
	return errors.Join(err, s.entitle(ctx, at, policy, account, groups))
}
