package queue

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// STSPolicy is an MTA-STS policy as it was fetched.
type STSPolicy struct {
	Domain  string    `json:"domain"`
	ID      string    `json:"id"` // the id in the _mta-sts TXT record
	Policy  string    `json:"policy"`
	Fetched time.Time `json:"fetched"`
	Expires time.Time `json:"expires"`
}

type keepPolicy struct {
	Domain  string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
	Policy  string `cbor:"3,keyasint"`
	Expires int64  `cbor:"4,keyasint"` // Unix milliseconds
}

// KeepSTSPolicy caches an MTA-STS policy for all nodes.
func (s *Store) KeepSTSPolicy(ctx context.Context, p STSPolicy) error {
	if len(p.Policy) > MaxSTSPolicy || len(p.Domain) > directory.MaxDomain {
		return engine.Fail("store the MTA-STS policy of "+engine.Quote(p.Domain), engine.KindTooLarge, "")
	}
	return s.engine.Decide(ctx, kindKeepPolicy,
		keepPolicy{p.Domain, clip(p.ID), p.Policy, p.Expires.UnixMilli()})
}

func applyKeepPolicy(t *engine.Tx, b keepPolicy) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM sts_policy WHERE expires < ?", t.At); err != nil {
		return nil, err
	}

	_, err := t.DB.Exec(`INSERT OR REPLACE INTO sts_policy (domain, id, policy, fetched, expires)
		VALUES (?, ?, ?, ?, ?)`, b.Domain, b.ID, b.Policy, t.At, b.Expires)
	if err != nil {
		return nil, err
	}

	_, err = t.DB.Exec(`DELETE FROM sts_policy WHERE domain IN (SELECT domain FROM sts_policy
		ORDER BY expires DESC, domain LIMIT -1 OFFSET ?)`, maxSTSPolicies)
	return nil, err
}

// STSPolicy returns a domain's cached MTA-STS policy, or an error of KindNotFound.
func (s *Store) STSPolicy(ctx context.Context, domain string) (STSPolicy, error) {
	var p STSPolicy
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row(
			"SELECT domain, id, policy, fetched, expires FROM sts_policy WHERE domain = ?",
			func(st *sqlite.Stmt) {
				p = STSPolicy{st.ColumnText(0), st.ColumnText(1), st.ColumnText(2),
					time.UnixMilli(st.ColumnInt64(3)).UTC(),
					time.UnixMilli(st.ColumnInt64(4)).UTC()}
			}, domain)
		if err == nil && !found {
			err = engine.Fail("find the MTA-STS policy of "+engine.Quote(domain), engine.KindNotFound, "")
		}
		return err
	})

	return p, engine.ReadError("find policy", err)
}
