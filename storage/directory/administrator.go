package directory

import (
	"context"

	"trivet/storage/engine"
)

type setDomainAdministrator struct {
	Domain  string `cbor:"1,keyasint"`
	Address string `cbor:"2,keyasint"`
	Remove  bool   `cbor:"3,keyasint,omitempty"`
}

// SetDomainAdministrator grants an account the right to administer a domain's accounts, aliases,
// keys and policies, or revokes it if remove is set.
func (s *Store) SetDomainAdministrator(
	ctx context.Context, domain, address string, remove bool,
) error {
	domain, err := CanonicalDomain(domain)
	if err != nil {
		return err
	}
	local, of, err := CanonicalAddress(address)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSetDomainAdministrator,
		setDomainAdministrator{domain, local + "@" + of, remove})
}

// AdministeredDomains lists the domains that an account administers, by name.
func (s *Store) AdministeredDomains(ctx context.Context, account int64) ([]string, error) {
	return s.names(ctx, `SELECT d.name FROM domain_administrator a
		JOIN domain d ON d.id = a.domain_id WHERE a.account_id = ? ORDER BY d.name`, account)
}

// DomainAdministrators lists the addresses of a domain's administrators.
func (s *Store) DomainAdministrators(ctx context.Context, domain string) ([]string, error) {
	return s.names(ctx, `SELECT c.address FROM domain_administrator a
		JOIN domain d ON d.id = a.domain_id JOIN account c ON c.id = a.account_id
		WHERE d.name = ? ORDER BY c.address`, domain)
}

// Administrators lists the addresses of the enabled administrators of the whole system.
func (s *People) Administrators(ctx context.Context) ([]string, error) {
	return engine.List(ctx, s.engine, "SELECT address FROM account WHERE admin AND NOT disabled ORDER BY address", engine.FirstText)
}

func (s *Store) names(ctx context.Context, query string, of any) ([]string, error) {
	return engine.List(ctx, s.engine, query, engine.FirstText, of)
}

func applySetDomainAdministrator(t *engine.Tx, b setDomainAdministrator) (any, error) {
	op := "administer " + b.Domain
	account, err := AccountID(t, op, b.Address)
	if err != nil {
		return nil, err
	}
	domain, err := DomainID(t, op, b.Domain)
	if err != nil {
		return nil, err
	}
	query := "INSERT OR IGNORE INTO domain_administrator (domain_id, account_id) VALUES (?, ?)"
	if b.Remove {
		query = "DELETE FROM domain_administrator WHERE domain_id = ? AND account_id = ?"
	}
	if n, err := t.DB.Exec(query, domain, account); err != nil || n == 0 {
		return nil, err
	}
	return nil, engine.Emit(t, RoleChanged{account, b.Remove})
}
