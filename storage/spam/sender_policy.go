package spam

import (
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Bounds of the tables.
const (
	MaxSenderPolicies = 10_000
)

// SenderPolicy is a local exception to sender authentication for a domain.
type SenderPolicy struct {
	Domain string `json:"domain" cbor:"1,keyasint"`
	// Policy overrides the domain's DMARC policy with none, quarantine or reject, unless it is
	// empty.
	Policy string `json:"policy" cbor:"2,keyasint,omitempty"`
	Sealer bool   `json:"trusted" cbor:"3,keyasint,omitempty"` // trust the domain's ARC seals
}

// SetSenderPolicy sets the exception for a domain. One with neither Policy nor Sealer is removed.
func (s *Store) SetSenderPolicy(ctx context.Context, p SenderPolicy) error {
	domain, err := directory.CanonicalDomain(p.Domain)
	if err != nil {
		return err
	}
	p.Domain = domain
	switch p.Policy {
	case "", "none", "quarantine", "reject":
	default:
		return engine.Fail("set policy for "+domain, engine.KindInvalid,
			"the policies are none, quarantine, reject and default")
	}
	return s.engine.Decide(ctx, kindSetSenderPolicy, p)
}

func applySetSenderPolicy(t *engine.Tx, p SenderPolicy) (any, error) {
	if p.Policy == "" && !p.Sealer {
		_, err := t.DB.Exec("DELETE FROM sender_policy WHERE domain = ?", p.Domain)
		return nil, err
	}
	n := 0
	if _, err := t.DB.Row("SELECT count(*) FROM sender_policy WHERE domain <> ?",
		func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, p.Domain); err != nil {
		return nil, err
	}
	if n >= MaxSenderPolicies {
		return nil, engine.Fail("set policy for "+p.Domain, engine.KindTooLarge,
			fmt.Sprintf("at most %d policies are allowed", MaxSenderPolicies))
	}
	_, err := t.DB.Exec(
		"INSERT OR REPLACE INTO sender_policy (domain, policy, sealer) VALUES (?, ?, ?)",
		p.Domain, p.Policy, p.Sealer)
	return nil, err
}

// SenderPolicies lists the exceptions, ordered by domain.
func (s *Store) SenderPolicies(ctx context.Context) ([]SenderPolicy, error) {
	return engine.List(ctx, s.engine, "SELECT domain, policy, sealer FROM sender_policy ORDER BY domain",
		func(st *sqlite.Stmt) SenderPolicy {
			return SenderPolicy{st.ColumnText(0), st.ColumnText(1), st.ColumnBool(2)}
		})
}
