package report

import "trivet/storage/engine"

// schema lists the package's schema migrations. Times are Unix milliseconds unless noted.
var schema = []engine.Step{
	{Version: 9, Piece: 2, SQL: []string{
		// TLS sessions of a day (days since 1970, UTC), counted for reports (RFC 8460).
		`CREATE TABLE tls_result (day INTEGER NOT NULL, domain TEXT NOT NULL, policy_type TEXT NOT NULL, policy TEXT NOT NULL,
		result TEXT NOT NULL, host TEXT NOT NULL, address TEXT NOT NULL, count INTEGER NOT NULL,
		PRIMARY KEY (day, domain, policy_type, policy, result, host, address)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 12, Piece: 1, SQL: []string{
		// Message counts for outgoing DMARC reports, by day (since 1970, UTC) and domain. row is a
		// dmarc.Row as JSON.
		`CREATE TABLE sender_count (day INTEGER NOT NULL, domain TEXT NOT NULL, row TEXT NOT NULL, count INTEGER NOT NULL,
		PRIMARY KEY (day, domain, row)) STRICT, WITHOUT ROWID`,
		// DMARC reports received for the hosted domains (RFC 7489 section 7.2). begins and ends are
		// Unix seconds; at is the arrival time in milliseconds.
		`CREATE TABLE dmarc_report (id INTEGER PRIMARY KEY, organization TEXT NOT NULL, report_id TEXT NOT NULL, domain TEXT NOT NULL,
		begins INTEGER NOT NULL, ends INTEGER NOT NULL, at INTEGER NOT NULL, UNIQUE (domain, organization, report_id)) STRICT`,
		`CREATE TABLE dmarc_report_row (report_id INTEGER NOT NULL, n INTEGER NOT NULL, source TEXT NOT NULL, count INTEGER NOT NULL,
		disposition TEXT NOT NULL, dkim TEXT NOT NULL, spf TEXT NOT NULL, header_from TEXT NOT NULL, PRIMARY KEY (report_id, n)) STRICT, WITHOUT ROWID`,
	}},
	// TLS reports received for the hosted domains (RFC 8460). begins and ends are Unix seconds; at
	// is the arrival time in milliseconds.
	{Version: 20, SQL: []string{
		`CREATE TABLE tls_report (id INTEGER PRIMARY KEY, organization TEXT NOT NULL, report_id TEXT NOT NULL, domain TEXT NOT NULL, contact TEXT NOT NULL,
		begins INTEGER NOT NULL, ends INTEGER NOT NULL, at INTEGER NOT NULL, UNIQUE (domain, organization, report_id)) STRICT`,
		`CREATE TABLE tls_report_policy (report_id INTEGER NOT NULL, n INTEGER NOT NULL, type TEXT NOT NULL, domain TEXT NOT NULL,
		good INTEGER NOT NULL, bad INTEGER NOT NULL, PRIMARY KEY (report_id, n)) STRICT, WITHOUT ROWID`,
		`CREATE TABLE tls_report_failure (report_id INTEGER NOT NULL, n INTEGER NOT NULL, policy INTEGER NOT NULL, result TEXT NOT NULL, sender TEXT NOT NULL,
		host TEXT NOT NULL, address TEXT NOT NULL, reason TEXT NOT NULL, count INTEGER NOT NULL, PRIMARY KEY (report_id, n)) STRICT, WITHOUT ROWID`,
	}},
}

var tables = []engine.Table{
	{Rank: 52, Name: "tls_result", Key: "day, domain, policy_type, policy, result, host, address"},
	{Rank: 55, Name: "sender_count", Key: "day, domain, row"},
	{Rank: 56, Name: "dmarc_report", Key: "id"},
	{Rank: 57, Name: "dmarc_report_row", Key: "report_id, n"},
	{Rank: 85, Name: "tls_report", Key: "id"},
	{Rank: 86, Name: "tls_report_policy", Key: "report_id, n"},
	{Rank: 87, Name: "tls_report_failure", Key: "report_id, n"},
}
