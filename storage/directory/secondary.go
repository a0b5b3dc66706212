package directory

import (
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// MaxSecondaries bounds the domains for which this system is a backup MX.
const MaxSecondaries = 1000

// Secondary is a domain hosted elsewhere for which this system is a backup MX.
type Secondary struct {
	Domain string `json:"domain"`
	// Everybody accepts all recipients. Otherwise the primary MX is asked, if it is reachable.
	Everybody bool `json:"everybody"`
}

type setSecondary struct {
	Domain    string `cbor:"1,keyasint"`
	Everybody bool   `cbor:"2,keyasint,omitempty"`
	Remove    bool   `cbor:"3,keyasint,omitempty"`
}

// SetSecondary makes this system a backup MX for a domain hosted elsewhere.
func (s *Store) SetSecondary(ctx context.Context, d Secondary) error {
	domain, err := CanonicalDomain(d.Domain)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSetSecondary,
		setSecondary{Domain: domain, Everybody: d.Everybody})
}

// RemoveSecondary stops accepting mail for a domain. Queued mail is still relayed.
func (s *Store) RemoveSecondary(ctx context.Context, domain string) error {
	domain, err := CanonicalDomain(domain)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSetSecondary, setSecondary{Domain: domain, Remove: true})
}

// Secondaries lists the domains, by name.
func (s *Store) Secondaries(ctx context.Context) ([]Secondary, error) {
	return engine.List(ctx, s.engine, "SELECT domain, everybody FROM secondary ORDER BY domain",
		func(st *sqlite.Stmt) Secondary {
			return Secondary{st.ColumnText(0), st.ColumnBool(1)}
		})
}

// SecondaryFor returns the backup MX settings for a domain, or an error of KindNotFound.
func (s *Store) SecondaryFor(ctx context.Context, domain string) (Secondary, error) {
	d := Secondary{Domain: domain}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row("SELECT everybody FROM secondary WHERE domain = ?",
			func(st *sqlite.Stmt) { d.Everybody = st.ColumnBool(0) }, domain)
		if err == nil && !found {
			err = engine.Fail("find secondary domain", engine.KindNotFound,
				"see 'trivet backup-mx list'")
		}
		return err
	})
	return d, engine.ReadError("find secondary domain", err)
}

func applySetSecondary(t *engine.Tx, b setSecondary) (any, error) {
	op := "set secondary domain " + b.Domain
	if b.Remove {
		n, err := t.DB.Exec("DELETE FROM secondary WHERE domain = ?", b.Domain)
		if err == nil && n == 0 {
			err = engine.Fail(op, engine.KindNotFound, "see 'trivet backup-mx list'")
		}
		return nil, err
	}
	hosted, err := t.DB.Row("SELECT 1 FROM domain WHERE name = ?", nil, b.Domain)
	if err == nil && hosted {
		err = engine.Fail(op, engine.KindExists,
			"the domain is hosted here; see 'trivet domain list'")
	}
	if err != nil {
		return nil, err
	}
	many, err := t.DB.Row("SELECT 1 FROM secondary WHERE domain <> ? LIMIT 1 OFFSET ?", nil,
		b.Domain, MaxSecondaries-1)
	if err == nil && many {
		err = engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("at most %d secondary domains are allowed", MaxSecondaries))
	}
	if err != nil {
		return nil, err
	}
	_, err = t.DB.Exec("INSERT OR REPLACE INTO secondary (domain, everybody) VALUES (?, ?)",
		b.Domain, b.Everybody)
	return nil, err
}
