package directory

import (
	"context"
	"strings"
	"time"

	"trivet/storage/engine"
)

// Limits of forwards and vacation notices.
const (
	MaxForwards        = 20
	MaxVacationSubject = 200      // bytes
	MaxVacationText    = 64 << 10 // bytes
	// MinVacationEvery is how seldom a sender is told at least (RFC 3834 section 2 asks for several
	// days by default, and for a bound in any case).
	MinVacationEvery     = 24 * time.Hour
	DefaultVacationEvery = 7 * 24 * time.Hour
)

// domainPolicy is what a domain does with addresses that nobody has.
type domainPolicy struct {
	Domain    string `cbor:"1,keyasint"`
	AliasOf   string `cbor:"2,keyasint"`
	Delimiter string `cbor:"3,keyasint"`
	CatchAll  string `cbor:"4,keyasint"`
}

// SetDomainPolicy says what a domain does with addresses that nobody has: they are those of another
// domain, have a detail behind a delimiter (empty: no such thing), or go to a catch-all address.
// Empty texts switch off.
func (s *Store) SetDomainPolicy(ctx context.Context, d Domain) error {
	p := domainPolicy{Delimiter: d.Delimiter}
	var err error
	if p.Domain, err = CanonicalDomain(d.Name); err != nil {
		return err
	}
	if d.AliasOf != "" {
		if p.AliasOf, err = CanonicalDomain(d.AliasOf); err != nil {
			return err
		}
	}
	if d.CatchAll != "" {
		if p.CatchAll, err = NewRecipient(d.CatchAll); err != nil {
			return err
		}
	}
	if len(p.Delimiter) > 1 || strings.ContainsAny(p.Delimiter, "@.\" <>\\") ||
		engine.HasControl(p.Delimiter) {
		return engine.Fail("set the delimiter of "+p.Domain, engine.KindInvalid,
			"a delimiter is one character such as + or -")
	}
	return s.engine.Decide(ctx, kindSetDomainPolicy, p)
}

func applySetDomainPolicy(t *engine.Tx, b domainPolicy) (any, error) {
	op := "set " + b.Domain
	id, err := DomainID(t, op, b.Domain)
	if err != nil {
		return nil, err
	}
	if b.AliasOf != "" {
		if b.AliasOf == b.Domain {
			return nil, engine.Fail(op, engine.KindInvalid, "a domain is no alias of itself")
		}
		if _, err := DomainID(t, op, b.AliasOf); err != nil {
			return nil, err
		}
	}
	if b.CatchAll != "" {
		if known, err := knows(t, b.CatchAll, ""); err != nil || !known {
			return nil, OrNotFound(err, op, b.CatchAll)
		}
	}
	_, err = t.DB.Exec(`INSERT OR REPLACE INTO domain_policy (domain_id, alias_of, delimiter,
		catch_all) VALUES (?, ?, ?, ?)`,
		id, b.AliasOf, b.Delimiter, b.CatchAll)
	return nil, err
}

// knows reports whether mail for an address may be directed there: an account, an alias other than
// the one named, a group, or an address elsewhere.
func knows(t *engine.Tx, address, except string) (bool, error) {
	known, err := t.DB.Row(`SELECT 1 FROM account WHERE address = ?1 UNION ALL SELECT 1 FROM alias
		WHERE address = ?1 AND address <> ?2
		UNION ALL SELECT 1 FROM mail_group WHERE address = ?1`, nil, address, except)
	if known || err != nil {
		return known, err
	}
	if t.Level < 2 {
		return false, nil // older releases refuse what leads elsewhere
	}
	hosted, err := t.DB.Row("SELECT 1 FROM domain WHERE name = ?", nil, DomainOf(address))
	return !hosted, err
}

// OrNotFound is err or, without one, the refusal of a target that is not here.
func OrNotFound(err error, op, address string) error {
	if err != nil {
		return err
	}
	return engine.Fail(op, engine.KindNotFound,
		"the target "+address+" is no account, alias or group here")
}
