package sso

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	accountpart "trivet/internal/feature/account/part"
	"trivet/storage"
)

// rule matches an entry of [Policy.Rights]: a group, then a role or a database and a privilege.
var rule = regexp.MustCompile(
	`^(.+)=(?:(admin|domain-admin|auditor)|database:([^:=]+):(read|write|own))$`)

var privileges = []string{"", "read", "write", "own"}

// rights holds the roles and database privileges that a policy manages. All others are left
// unchanged.
type rights struct {
	roles     map[string]bool
	databases map[string]int // indexes of privileges
}

// rightsOf returns the rights of a member of the given groups.
func (p Policy) rightsOf(groups []string) (rights, error) {
	r := rights{map[string]bool{}, map[string]int{}}
	for _, text := range p.Rights {
		m := rule.FindStringSubmatch(text)
		if m == nil {
			return r, fmt.Errorf("the right %q is not GROUP=admin, domain-admin, auditor or "+
				"database:NAME:read|write|own", text)
		}
		group, role, database, privilege := m[1], m[2], m[3], m[4]
		member := slices.ContainsFunc(groups, func(g string) bool {
			return strings.EqualFold(g, group)
		})
		if !member {
			privilege = ""
		}
		if role != "" {
			r.roles[role] = r.roles[role] || member
		} else {
			r.databases[database] = max(r.databases[database], slices.Index(privileges, privilege))
		}
	}
	return r, nil
}

// entitle grants an account the rights of its groups, and revokes the policy's other rights.
func (s *Service) entitle(
	ctx context.Context, at storage.IdentitySource, p Policy, a storage.Account, groups []string,
) error {
	wanted, err := p.rightsOf(groups)
	if err != nil || len(p.Rights) == 0 {
		return err
	}
	return errors.Join(s.setRoles(ctx, at, a, wanted.roles),
		s.setGrants(ctx, at, a, wanted.databases))
}

func (s *Service) setRoles(
	ctx context.Context, at storage.IdentitySource, a storage.Account, wanted map[string]bool,
) error {
	administered, err := s.Store.AdministeredDomains(ctx, a.ID)
	audited, auditedErr := s.Store.Archive.Audited(ctx, a.ID)
	err = errors.Join(err, auditedErr)
	has := map[string]bool{"admin": a.Admin, "auditor": slices.Contains(audited, at.Domain),
		"domain-admin": slices.Contains(administered, at.Domain)}
	for role, on := range wanted {
		if err != nil || has[role] == on {
			continue
		}
		if role == "admin" && !on && s.mustStayAdministrator(ctx, a) {
			continue
		}
		switch role {
		case "admin":
			err = s.Store.People.Provision(ctx,
				storage.AccountChange{Address: a.Address, Admin: &on})
		case "auditor":
			err = s.Store.Archive.SetAuditor(ctx, at.Domain, a.Address, !on)
		default:
			err = s.Store.SetDomainAdministrator(ctx, at.Domain, a.Address, !on)
		}
		s.journal.NoteChange(at.Kind, fmt.Sprintf("role.%s=%t", role, on), a.Address, err)
	}
	return err
}

// mustStayAdministrator reports whether taking the role could leave no administrator. That is no error, which
// would refuse the administrator's login.
func (s *Service) mustStayAdministrator(ctx context.Context, a storage.Account) bool {
	err := accountpart.KeepAdministrator(ctx, s.Store, a)
	if err != nil {
		s.Log.Warn("an administrator keeps the role, although the groups no longer give it", "error", err)
	}
	return err != nil
}

func (s *Service) setGrants(
	ctx context.Context, at storage.IdentitySource, a storage.Account, wanted map[string]int,
) error {
	if len(wanted) == 0 {
		return nil
	}
	databases, err := s.Store.Databases(ctx, false)
	for _, d := range databases {
		level, decided := wanted[d.Name]
		has := ""
		for _, g := range d.Grants {
			if g.Address == a.Address {
				has = g.Privilege
			}
		}
		if err == nil && decided && d.Owner != a.Address && has != privileges[level] {
			_, err = s.Store.GrantDatabase(ctx, d.Name, a.Address, privileges[level])
			operation := "database.grant"
			if level == 0 {
				operation = "database.revoke"
			}
			s.journal.NoteChange(at.Kind, operation, a.Address, err)
		}
	}
	return err
}
