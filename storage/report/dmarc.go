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
	MaxDMARCReports    = 10_000 // the oldest are deleted first
	MaxDMARCReportRows = 1000   // per report
	maxSenderCounts    = 100_000
	maxSenderBatch     = 1000 // rows per command
	maxSenderRow       = 4096 // bytes
)

// SenderCount is the number of messages from a domain on one day that share a DMARC report row.
type SenderCount struct {
	Day    int64  `cbor:"1,keyasint"`
	Domain string `cbor:"2,keyasint"`
	Row    string `cbor:"3,keyasint"`
	Count  int64  `cbor:"4,keyasint"`
}

// CountSenders adds to the counts for outgoing DMARC reports. If the table is full, new rows are
// dropped.
func (s *Store) CountSenders(ctx context.Context, counts []SenderCount) error {
	for len(counts) > 0 {
		some := counts[:min(len(counts), maxSenderBatch)]
		if err := s.engine.Decide(ctx, kindCountSenders, some); err != nil {
			return err
		}
		counts = counts[len(some):]
	}
	return nil
}

func applyCountSenders(t *engine.Tx, counts []SenderCount) (any, error) {
	if len(counts) > maxSenderBatch {
		return nil, engine.Fail("count senders", engine.KindTooLarge, "")
	}
	rows := 0
	if _, err := t.DB.Row("SELECT count(*) FROM sender_count",
		func(st *sqlite.Stmt) { rows = st.ColumnInt(0) }); err != nil {
		return nil, err
	}
	for _, c := range counts {
		if len(c.Row) > maxSenderRow {
			continue
		}
		n, err := t.DB.Exec(
			"UPDATE sender_count SET count = count + ? WHERE day = ? AND domain = ? AND row = ?",
			c.Count, c.Day, c.Domain, c.Row)
		if err == nil && n == 0 && rows < maxSenderCounts {
			rows++
			_, err = t.DB.Exec(
				"INSERT INTO sender_count (day, domain, row, count) VALUES (?, ?, ?, ?)",
				c.Day, c.Domain, c.Row, c.Count)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// SenderDomains returns up to limit domains that have counts for days earlier than before.
func (s *Store) SenderDomains(ctx context.Context, before int64, limit int) ([]string, error) {
	return engine.List(ctx, s.engine,
		"SELECT DISTINCT domain FROM sender_count WHERE day < ? ORDER BY domain LIMIT ?",
		engine.FirstText, before, limit)
}

// SenderCounts returns up to limit counts of a domain, for its oldest day earlier than before.
func (s *Store) SenderCounts(
	ctx context.Context, before int64, domain string, limit int,
) ([]SenderCount, error) {
	return engine.List(ctx, s.engine,
		`SELECT day, domain, row, count FROM sender_count WHERE domain = ?2 AND day =
		(SELECT min(day) FROM sender_count WHERE domain = ?2 AND day < ?1)
		ORDER BY count DESC, row LIMIT ?3`, func(st *sqlite.Stmt) SenderCount {
			return SenderCount{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2),
				st.ColumnInt64(3)}
		}, before, domain, limit)
}

type forgetSenders struct {
	Before int64  `cbor:"1,keyasint"`           // applies to days before this one
	Domain string `cbor:"2,keyasint,omitempty"` // empty means all domains
}

// ForgetSenders deletes a domain's counts for days earlier than before. An empty domain means all
// domains.
func (s *Store) ForgetSenders(ctx context.Context, before int64, domain string) error {
	return s.engine.Decide(ctx, kindForgetSenders, forgetSenders{before, domain})
}

func applyForgetSenders(t *engine.Tx, b forgetSenders) (any, error) {
	_, err := t.DB.Exec("DELETE FROM sender_count WHERE day < ?1 AND (?2 = '' OR domain = ?2)",
		b.Before, b.Domain)
	return nil, err
}

// DMARCReport is an aggregate report received for a hosted domain.
type DMARCReport struct {
	ID           int64            `json:"id" cbor:"-"`
	Organization string           `json:"organization" cbor:"1,keyasint"` // the reporting organisation
	ReportID     string           `json:"report_id" cbor:"2,keyasint"`
	Domain       string           `json:"domain" cbor:"3,keyasint"`
	Begin        int64            `json:"begin" cbor:"4,keyasint"` // Unix seconds
	End          int64            `json:"end" cbor:"5,keyasint"`
	Received     time.Time        `json:"received" cbor:"-"`
	Messages     int64            `json:"messages" cbor:"-"` // sum of the rows
	Failed       int64            `json:"failed" cbor:"-"`   // messages that passed neither SPF nor DKIM
	Rows         []DMARCReportRow `json:"rows,omitempty" cbor:"6,keyasint"`
}

// DMARCReportRow counts the messages that share a source and authentication results.
type DMARCReportRow struct {
	Source      string `json:"source" cbor:"1,keyasint"` // IP address
	Count       int64  `json:"count" cbor:"2,keyasint"`
	Disposition string `json:"disposition" cbor:"3,keyasint"`
	DKIM        string `json:"dkim" cbor:"4,keyasint"` // pass or fail, after alignment
	SPF         string `json:"spf" cbor:"5,keyasint"`
	HeaderFrom  string `json:"header_from" cbor:"6,keyasint"`
}

// AddDMARCReport stores a report, ignoring duplicates. It fails with KindNotFound if the domain is
// not hosted here.
func (s *Store) AddDMARCReport(ctx context.Context, r DMARCReport) error {
	domain, err := directory.CanonicalDomain(r.Domain)
	if err != nil {
		return err
	}
	r.Domain = domain
	if len(r.Rows) > MaxDMARCReportRows {
		return engine.Fail("store a report for "+domain, engine.KindTooLarge, "")
	}
	return s.engine.Decide(ctx, kindAddDMARCReport, r)
}

func applyAddDMARCReport(t *engine.Tx, r DMARCReport) (any, error) {
	op := "store a report for " + r.Domain
	// A report may be on a subdomain that is not hosted itself.
	if err := hostsReported(t, op, r.Domain); err != nil {
		return nil, err
	}
	id := t.NewID()
	n, err := t.DB.Exec(`INSERT OR IGNORE INTO dmarc_report (id, organization, report_id, domain,
		begins, ends, at) VALUES (?, ?, ?, ?, ?, ?, ?)`,
		id, r.Organization, r.ReportID, r.Domain, r.Begin, r.End, t.At)
	if err != nil || n == 0 { // a duplicate
		return nil, err
	}
	for i, row := range r.Rows[:min(len(r.Rows), MaxDMARCReportRows)] {
		_, err := t.DB.Exec(`INSERT INTO dmarc_report_row (report_id, n, source, count, disposition,
			dkim, spf, header_from) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
			id, i, row.Source, row.Count, row.Disposition, row.DKIM, row.SPF, row.HeaderFrom)
		if err != nil {
			return nil, err
		}
	}
	return nil, dropOldReports(t)
}

// dropOldReports deletes all but the newest [MaxDMARCReports] reports.
func dropOldReports(t *engine.Tx) error {
	for {
		old := int64(0)
		_, err := t.DB.Row("SELECT id FROM dmarc_report ORDER BY at DESC, id DESC LIMIT 1 OFFSET ?",
			func(st *sqlite.Stmt) { old = st.ColumnInt64(0) }, MaxDMARCReports)
		if err != nil || old == 0 {
			return err
		}
		if _, err := t.DB.Exec("DELETE FROM dmarc_report_row WHERE report_id = ?",
			old); err != nil {
			return err
		}
		if _, err := t.DB.Exec("DELETE FROM dmarc_report WHERE id = ?", old); err != nil {
			return err
		}
	}
}

// DMARCReports lists the reports for a domain, or for all domains if it is empty, latest period
// first. It omits their rows.
func (s *Store) DMARCReports(ctx context.Context, domain string, limit int) ([]DMARCReport, error) {
	return engine.List(ctx, s.engine, `SELECT id, organization, report_id, domain, begins, ends, at,
		(SELECT coalesce(sum(count), 0) FROM dmarc_report_row WHERE report_id = r.id),
		(SELECT coalesce(sum(count), 0) FROM dmarc_report_row WHERE report_id = r.id
		AND dkim <> 'pass' AND spf <> 'pass')
		FROM dmarc_report r WHERE ?1 = '' OR domain = ?1 ORDER BY ends DESC, id DESC LIMIT ?2`,
		func(st *sqlite.Stmt) DMARCReport {
			return DMARCReport{ID: st.ColumnInt64(0), Organization: st.ColumnText(1),
				ReportID: st.ColumnText(2), Domain: st.ColumnText(3),
				Begin: st.ColumnInt64(4), End: st.ColumnInt64(5),
				Received: time.UnixMilli(st.ColumnInt64(6)).UTC(),
				Messages: st.ColumnInt64(7),
				Failed:   st.ColumnInt64(8)}
		}, domain, limit)
}

// DMARCReportRows returns the rows of a report, or a KindNotFound error.
func (s *Store) DMARCReportRows(ctx context.Context, id int64) ([]DMARCReportRow, error) {
	rows := []DMARCReportRow{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		known, err := c.Row("SELECT 1 FROM dmarc_report WHERE id = ?", nil, id)
		if err == nil && !known {
			err = engine.Fail(fmt.Sprint("read report ", id), engine.KindNotFound,
				"see 'trivet report dmarc list'")
		}
		if err != nil {
			return err
		}
		return c.Rows(`SELECT source, count, disposition, dkim, spf, header_from
			FROM dmarc_report_row WHERE report_id = ? ORDER BY count DESC, n`,
			func(st *sqlite.Stmt) bool {
				rows = append(rows, DMARCReportRow{st.ColumnText(0), st.ColumnInt64(1),
					st.ColumnText(2), st.ColumnText(3), st.ColumnText(4), st.ColumnText(5)})
				return true
			}, id)
	})
	return rows, engine.ReadError("read report", err)
}
