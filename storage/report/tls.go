package report

import (
	"context"
	"fmt"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Bounds of the tables.
const (
	MaxTLSReports        = 10_000 // the oldest are deleted first
	MaxTLSReportPolicies = 20     // per report
	MaxTLSReportFailures = 500    // per report
)

// TLSReport is a sender's report on its TLS sessions with a hosted domain's servers (RFC 8460).
type TLSReport struct {
	ID           int64             `json:"id" cbor:"-"`
	Organization string            `json:"organization" cbor:"1,keyasint"` // the reporting organisation
	ReportID     string            `json:"report_id" cbor:"2,keyasint"`
	Domain       string            `json:"domain" cbor:"3,keyasint"`
	Contact      string            `json:"contact,omitempty" cbor:"4,keyasint"`
	Begin        int64             `json:"begin" cbor:"5,keyasint"` // Unix seconds
	End          int64             `json:"end" cbor:"6,keyasint"`
	Received     time.Time         `json:"received" cbor:"-"`
	Good         int64             `json:"good" cbor:"-"` // successful sessions, over all policies
	Bad          int64             `json:"bad" cbor:"-"`  // failed sessions
	Policies     []TLSReportPolicy `json:"policies,omitempty" cbor:"7,keyasint"`
}

// TLSReportPolicy counts the sessions under one policy.
type TLSReportPolicy struct {
	Type     string             `json:"type" cbor:"1,keyasint"` // tlsa, sts or no-policy-found
	Domain   string             `json:"domain" cbor:"2,keyasint"`
	Good     int64              `json:"good" cbor:"3,keyasint"`
	Bad      int64              `json:"bad" cbor:"4,keyasint"`
	Failures []TLSReportFailure `json:"failures,omitempty" cbor:"5,keyasint"`
}

// TLSReportFailure counts the sessions that failed in the same way.
type TLSReportFailure struct {
	Result  string `json:"result" cbor:"1,keyasint"` // RFC 8460 section 4.3: "certificate-expired"
	Sender  string `json:"sender,omitempty" cbor:"2,keyasint,omitempty"`
	Host    string `json:"host,omitempty" cbor:"3,keyasint,omitempty"`
	Address string `json:"address,omitempty" cbor:"4,keyasint,omitempty"`
	Reason  string `json:"reason,omitempty" cbor:"5,keyasint,omitempty"`
	Count   int64  `json:"count" cbor:"6,keyasint"`
}

// AddTLSReport stores a report, ignoring duplicates. It fails with KindNotFound if the domain is
// not hosted here, and with KindTooLarge if the report has too many policies or failures.
func (s *Store) AddTLSReport(ctx context.Context, r TLSReport) error {
	domain, err := directory.CanonicalDomain(r.Domain)
	if err != nil {
		return err
	}
	r.Domain = domain
	failures := 0
	for _, p := range r.Policies {
		failures += len(p.Failures)
	}
	if len(r.Policies) > MaxTLSReportPolicies || failures > MaxTLSReportFailures {
		return engine.Fail("store a report for "+domain, engine.KindTooLarge, "")
	}
	return s.engine.Decide(ctx, kindAddTLSReport, r)
}

func applyAddTLSReport(t *engine.Tx, r TLSReport) (any, error) {
	if err := hostsReported(t, "store a report for "+r.Domain, r.Domain); err != nil {
		return nil, err
	}
	id := t.NewID()
	n, err := t.DB.Exec(`INSERT OR IGNORE INTO tls_report (id, organization, report_id, domain,
		contact, begins, ends, at) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
		id, r.Organization, r.ReportID, r.Domain, r.Contact, r.Begin, r.End, t.At)
	if err != nil || n == 0 { // a duplicate
		return nil, err
	}
	row := 0
	for i, p := range r.Policies {
		if _, err := t.DB.Exec(`INSERT INTO tls_report_policy (report_id, n, type, domain, good,
			bad) VALUES (?, ?, ?, ?, ?, ?)`, id, i, p.Type, p.Domain, p.Good, p.Bad); err != nil {
			return nil, err
		}
		for _, f := range p.Failures {
			_, err := t.DB.Exec(`INSERT INTO tls_report_failure (report_id, n, policy, result,
				sender, host, address, reason, count) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
				id, row, i, f.Result, f.Sender, f.Host, f.Address, f.Reason, f.Count)
			if err != nil {
				return nil, err
			}
			row++
		}
	}
	return nil, dropOldTLSReports(t)
}

// hostsReported returns an error unless domain or one of its parents is hosted here.
func hostsReported(t *engine.Tx, op, domain string) error {
	hosted, err := t.DB.Row(
		"SELECT 1 FROM domain WHERE name = ?1 OR substr(?1, -length(name) - 1) = '.' || name",
		nil, domain)
	if err == nil && !hosted {
		err = engine.Fail(op, engine.KindNotFound, "the domain is not hosted here")
	}
	return err
}

// dropOldTLSReports deletes all but the newest [MaxTLSReports] reports.
func dropOldTLSReports(t *engine.Tx) error {
	for {
		old := int64(0)
		_, err := t.DB.Row("SELECT id FROM tls_report ORDER BY id DESC LIMIT 1 OFFSET ?",
			func(st *sqlite.Stmt) { old = st.ColumnInt64(0) }, MaxTLSReports)
		if err != nil || old == 0 {
			return err
		}
		for _, sql := range []string{"DELETE FROM tls_report_failure WHERE report_id = ?",
			"DELETE FROM tls_report_policy WHERE report_id = ?",
			"DELETE FROM tls_report WHERE id = ?"} {
			if _, err := t.DB.Exec(sql, old); err != nil {
				return err
			}
		}
	}
}

// TLSReports lists the reports for a domain, or for all domains if it is empty, latest period
// first. It omits their policies.
func (s *Store) TLSReports(ctx context.Context, domain string, limit int) ([]TLSReport, error) {
	return engine.List(ctx, s.engine,
		`SELECT id, organization, report_id, domain, contact, begins, ends, at,
		(SELECT coalesce(sum(good), 0) FROM tls_report_policy WHERE report_id = r.id),
		(SELECT coalesce(sum(bad), 0) FROM tls_report_policy WHERE report_id = r.id)
		FROM tls_report r WHERE ?1 = '' OR domain = ?1 ORDER BY ends DESC, id DESC LIMIT ?2`,
		func(st *sqlite.Stmt) TLSReport {
			return TLSReport{ID: st.ColumnInt64(0), Organization: st.ColumnText(1),
				ReportID: st.ColumnText(2), Domain: st.ColumnText(3),
				Contact: st.ColumnText(4),
				Begin:   st.ColumnInt64(5), End: st.ColumnInt64(6),
				Received: time.UnixMilli(st.ColumnInt64(7)).UTC(), Good: st.ColumnInt64(8),
				Bad: st.ColumnInt64(9)}
		}, domain, limit)
}

// TLSReportPolicies returns the policies and failures of a report, or a KindNotFound error.
func (s *Store) TLSReportPolicies(ctx context.Context, id int64) ([]TLSReportPolicy, error) {
	found := []TLSReportPolicy{}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		known, err := c.Row("SELECT 1 FROM tls_report WHERE id = ?", nil, id)
		if err == nil && !known {
			err = engine.Fail(fmt.Sprint("read report ", id), engine.KindNotFound,
				"see 'trivet report tls list'")
		}
		if err != nil {
			return err
		}
		err = c.Rows(
			"SELECT type, domain, good, bad FROM tls_report_policy WHERE report_id = ? ORDER BY n",
			func(st *sqlite.Stmt) bool {
				found = append(found,
					TLSReportPolicy{Type: st.ColumnText(0), Domain: st.ColumnText(1),
						Good: st.ColumnInt64(2), Bad: st.ColumnInt64(3)})
				return true
			}, id)
		if err != nil {
			return err
		}
		return c.Rows(`SELECT policy, result, sender, host, address, reason, count
			FROM tls_report_failure WHERE report_id = ? ORDER BY count DESC, n`,
			func(st *sqlite.Stmt) bool {
				p := &found[st.ColumnInt(0)]
				p.Failures = append(p.Failures, TLSReportFailure{st.ColumnText(1), st.ColumnText(2),
					st.ColumnText(3), st.ColumnText(4), st.ColumnText(5), st.ColumnInt64(6)})
				return true
			}, id)
	})
	return found, engine.ReadError("read report", err)
}
