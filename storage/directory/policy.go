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
	// MinVacationEvery is the shortest interval between automatic replies to one sender. RFC 3834
	// section 2 asks for a minimum and for a default of several days.
	MinVacationEvery     = 24 * time.Hour
	DefaultVacationEvery = 7 * 24 * time.Hour
)

// domainPolicy holds a domain's handling of addresses without an account, alias or group.
type domainPolicy struct {
	Domain    string `cbor:"1,keyasint"`
	AliasOf   string `cbor:"2,keyasint"`
	Delimiter string `cbor:"3,keyasint"`
	CatchAll  string `cbor:"4,keyasint"`
}

// SetDomainPolicy sets how a domain resolves addresses without an account, alias or group: through
// another domain (AliasOf), by stripping a subaddress (Delimiter), or to a catch-all address
// (CatchAll). An empty field disables that step.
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
			"a delimiter must be one character such as + or -")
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
			return nil, engine.Fail(op, engine.KindInvalid, "a domain cannot be an alias of itself")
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

// From remoteTargetLevel on, an address may lead to a remote target.
const remoteTargetLevel = 2

// knows reports whether address is a valid target: an account, an alias other than except, a group,
// or an address on another server.
func knows(t *engine.Tx, address, except string) (bool, error) {
	known, err := t.DB.Row(`SELECT 1 FROM account WHERE address = ?1 UNION ALL SELECT 1 FROM alias
		WHERE address = ?1 AND address <> ?2
		UNION ALL SELECT 1 FROM mail_group WHERE address = ?1`, nil, address, except)
	if known || err != nil {
		return known, err
	}
	if t.Level < remoteTargetLevel {
		return false, nil // older releases refuse remote targets
	}
	hosted, err := t.DB.Row("SELECT 1 FROM domain WHERE name = ?", nil, DomainOf(address))
	if err != nil || !hosted {
		return true, err
	}

	shared, err := isShared(t.DB, DomainOf(address))
	return shared && address != except, err
}

// OrNotFound returns err if it is not nil, and otherwise a KindNotFound error for a target.
func OrNotFound(err error, op, address string) error {
	if err != nil {
		return err
	}
	return engine.Fail(op, engine.KindNotFound,
		address+" does not exist here")
}
