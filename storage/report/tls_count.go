package report

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Bounds of the tables.
const (
	maxTLSResults = 100_000 // rows; more are not counted
	maxTLSCounts  = 1000    // per command
)

// TLSCount is the number of TLS sessions with a host that had the same result on one day.
type TLSCount struct {
	Day        int64  `cbor:"1,keyasint"` // since 1970, UTC
	Domain     string `cbor:"2,keyasint"` // the policy domain
	PolicyType string `cbor:"3,keyasint"` // "tlsa", "sts" or "no-policy-found"
	Policy     string `cbor:"4,keyasint,omitempty"`
	Result     string `cbor:"5,keyasint,omitempty"` // empty for success
	Host       string `cbor:"6,keyasint,omitempty"`
	Address    string `cbor:"7,keyasint,omitempty"`
	Count      int64  `cbor:"8,keyasint"`
}

type forgetTLS struct {
	Before int64  `cbor:"1,keyasint"`           // applies to days before this one
	Domain string `cbor:"2,keyasint,omitempty"` // empty means all domains
}

// CountTLS adds to the counts of TLS sessions.
func (s *Store) CountTLS(ctx context.Context, counts []TLSCount) error {
	for len(counts) > 0 {
		some := counts[:min(len(counts), maxTLSCounts)]
		if err := s.engine.Decide(ctx, kindCountTLS, some); err != nil {
			return err
		}
		counts = counts[len(some):]
	}
	return nil
}

func applyCountTLS(t *engine.Tx, counts []TLSCount) (any, error) {
	rows := 0
	if _, err := t.DB.Row("SELECT count(*) FROM tls_result",
		func(st *sqlite.Stmt) { rows = st.ColumnInt(0) }); err != nil {
		return nil, err
	}
	if len(counts) > maxTLSCounts || rows > maxTLSResults {
		return nil, engine.Fail("count TLS sessions", engine.KindTooLarge, "")
	}
	for _, c := range counts {
		_, err := t.DB.Exec(`INSERT INTO tls_result (day, domain, policy_type, policy, result, host,
			address, count) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET count = count + excluded.count`,
			c.Day, c.Domain, c.PolicyType, c.Policy, c.Result, c.Host, c.Address, c.Count)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// TLSDomains returns up to limit domains that have counts for days earlier than before.
func (s *Store) TLSDomains(ctx context.Context, before int64, limit int) ([]string, error) {
	return engine.List(ctx, s.engine,
		"SELECT DISTINCT domain FROM tls_result WHERE day < ? ORDER BY domain LIMIT ?",
		engine.FirstText, before, limit)
}

// TLSCounts returns a domain's counts for days earlier than before, oldest first.
func (s *Store) TLSCounts(ctx context.Context, before int64, domain string) ([]TLSCount, error) {
	return engine.List(ctx, s.engine,
		`SELECT day, domain, policy_type, policy, result, host, address, count
		FROM tls_result WHERE day < ? AND domain = ?
		ORDER BY day, policy_type, policy, result, host, address LIMIT ?`,
		func(st *sqlite.Stmt) TLSCount {
			return TLSCount{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2),
				st.ColumnText(3), st.ColumnText(4),
				st.ColumnText(5), st.ColumnText(6), st.ColumnInt64(7)}
		}, before, domain, maxTLSCounts)
}

// ForgetTLS deletes a domain's counts for days earlier than before. An empty domain means all
// domains.
func (s *Store) ForgetTLS(ctx context.Context, before int64, domain string) error {
	return s.engine.Decide(ctx, kindForgetTLS, forgetTLS{before, domain})
}

func applyForgetTLS(t *engine.Tx, b forgetTLS) (any, error) {
	_, err := t.DB.Exec("DELETE FROM tls_result WHERE day < ?1 AND (?2 = '' OR domain = ?2)",
		b.Before, b.Domain)
	return nil, err
}
