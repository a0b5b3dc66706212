package queue

import "trivet/storage/engine"

// schema is this part's steps of the schema. Times are Unix milliseconds unless said otherwise.
var schema = []engine.Step{
	// What waits to be sent to other systems, and what is remembered of each message's way. Times
	// are Unix milliseconds.
	{Version: 5, SQL: []string{
		// A message with remote recipients. message_id is its content, of which it is one
		// reference, or 0 once nothing is left to do with it; pending counts the recipients that
		// still need it. options are the bits of outboundOptions.
		`CREATE TABLE queue_message (
		id INTEGER PRIMARY KEY, message_id INTEGER NOT NULL, trail INTEGER NOT NULL, sender TEXT NOT NULL, envelope_id TEXT NOT NULL,
		options INTEGER NOT NULL, account_id INTEGER NOT NULL, size INTEGER NOT NULL, created INTEGER NOT NULL, pending INTEGER NOT NULL) STRICT`,
		// One recipient of such a message. next is when it is to be tried, lease the token of who
		// tries it, or 0; notice are the reports that the sender is still to get of it, told those
		// it has got; doubtful is 1 when a lease was lost: the other system may have got the
		// message without our knowing.
		`CREATE TABLE queue_recipient (
		id INTEGER PRIMARY KEY, queue_id INTEGER NOT NULL, address TEXT NOT NULL, domain TEXT NOT NULL, original TEXT NOT NULL,
		notify INTEGER NOT NULL, state INTEGER NOT NULL, attempts INTEGER NOT NULL, next INTEGER NOT NULL, lease INTEGER NOT NULL,
		notice INTEGER NOT NULL, told INTEGER NOT NULL, doubtful INTEGER NOT NULL,
		attempted INTEGER NOT NULL, node TEXT NOT NULL, remote TEXT NOT NULL, reply TEXT NOT NULL) STRICT`,
		`CREATE INDEX queue_recipient_queue ON queue_recipient (queue_id)`,
		`CREATE INDEX queue_recipient_due ON queue_recipient (domain, next) WHERE state = 0`,
		`CREATE INDEX queue_recipient_lease ON queue_recipient (lease) WHERE lease <> 0`,
		`CREATE INDEX queue_recipient_notice ON queue_recipient (queue_id) WHERE notice <> 0`,
		`CREATE INDEX queue_recipient_held ON queue_recipient (id) WHERE state = 2`,
		`CREATE INDEX queue_recipient_doubtful ON queue_recipient (id) WHERE doubtful <> 0`,
		// Each domain that has due recipients, and when the first of them is to be tried: what
		// finds work for all domains alike, however many recipients one has.
		`CREATE TABLE queue_destination (domain TEXT PRIMARY KEY, next INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
		`CREATE INDEX queue_destination_next ON queue_destination (next)`,
		// token is the index of the command that gave the lease: it fences.
		`CREATE TABLE queue_lease (token INTEGER PRIMARY KEY, node TEXT NOT NULL, expires INTEGER NOT NULL) STRICT`,
		// The beginning of a message's way: who sent it to us, how, and for whom. delivered and
		// queued are addresses, one on each line.
		`CREATE TABLE trail (
		id INTEGER PRIMARY KEY, name TEXT NOT NULL, at INTEGER NOT NULL, node TEXT NOT NULL, sender TEXT NOT NULL,
		remote TEXT NOT NULL, via TEXT NOT NULL, verdict TEXT NOT NULL, size INTEGER NOT NULL,
		delivered TEXT NOT NULL, queued TEXT NOT NULL) STRICT`,
		`CREATE INDEX trail_name ON trail (name)`,
		// Finds trails by the address of a sender or recipient, in lower case.
		`CREATE TABLE trail_address (address TEXT NOT NULL, trail INTEGER NOT NULL, PRIMARY KEY (address, trail)) STRICT, WITHOUT ROWID`,
		// What happened to a message after that, one row for each recipient and step.
		`CREATE TABLE event (
		trail INTEGER NOT NULL, id INTEGER NOT NULL, at INTEGER NOT NULL, node TEXT NOT NULL, kind INTEGER NOT NULL,
		address TEXT NOT NULL, remote TEXT NOT NULL, reply TEXT NOT NULL, PRIMARY KEY (trail, id)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 8, Piece: 2, SQL: []string{
		// What an account has submitted in an hour since 1970; older hours do not count.
		`CREATE TABLE submission_count (account_id INTEGER PRIMARY KEY, hour INTEGER NOT NULL, messages INTEGER NOT NULL, recipients INTEGER NOT NULL) STRICT`,
		// Limits of an account that differ from the nodes' settings; 0: none, -1: as the settings
		// say.
		`CREATE TABLE submission_limit (account_id INTEGER PRIMARY KEY, messages INTEGER NOT NULL, recipients INTEGER NOT NULL) STRICT`,
	}},
	{Version: 9, Piece: 1, SQL: []string{
		// The host that takes mail for a domain instead of its MX; "*" is for all others. password
		// is a secret: it is in no view and no answer.
		`CREATE TABLE route (domain TEXT PRIMARY KEY, host TEXT NOT NULL, port INTEGER NOT NULL, tls INTEGER NOT NULL,
		user TEXT NOT NULL, password TEXT NOT NULL) STRICT, WITHOUT ROWID`,
		// MTA-STS policies as fetched (RFC 8461), kept until they expire.
		`CREATE TABLE sts_policy (domain TEXT PRIMARY KEY, id TEXT NOT NULL, policy TEXT NOT NULL, fetched INTEGER NOT NULL, expires INTEGER NOT NULL)
		STRICT, WITHOUT ROWID`,
		`CREATE INDEX sts_policy_expires ON sts_policy (expires)`,
	}},
	{Version: 15, Piece: 1, SQL: []string{
		// A message in a mailbox (of drafts) that is to be sent when due comes. claimed is when a
		// node began to; problem says why it was refused, and then it stays until its owner has
		// seen it. What it answers is flagged when it is sent.
		`CREATE TABLE outbox (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, mailbox_id INTEGER NOT NULL, uid INTEGER NOT NULL, due INTEGER NOT NULL,
		claimed INTEGER NOT NULL, source_mailbox INTEGER NOT NULL, source_uid INTEGER NOT NULL, source_flag TEXT NOT NULL, problem TEXT NOT NULL,
		UNIQUE (mailbox_id, uid)) STRICT`,
		`CREATE INDEX outbox_due ON outbox (due) WHERE problem = ''`,
		`CREATE INDEX outbox_account ON outbox (account_id)`,
	}},
	// The host that takes what a domain's users and forwards send elsewhere, whoever it is for.
	// password is a secret: it is in no view and no answer.
	{Version: 19, SQL: []string{
		`CREATE TABLE sender_route (domain TEXT PRIMARY KEY, host TEXT NOT NULL, port INTEGER NOT NULL, tls INTEGER NOT NULL,
		user TEXT NOT NULL, password TEXT NOT NULL) STRICT, WITHOUT ROWID`,
	}},
	// Who sent a message and to what address, where that is neither the reverse path nor a
	// recipient: origin is the sender before it was rewritten, on_for the address for which it is
	// sent on, sent_to those as they were given, one on each line.
	{Version: 32, SQL: []string{
		`ALTER TABLE trail ADD COLUMN origin TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE trail ADD COLUMN on_for TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE trail ADD COLUMN sent_to TEXT NOT NULL DEFAULT ''`,
	}},
	// owner is the domain for which a recipient gets a message sent on; forwards has a line for
	// each such recipient of a submitted one, with a tab and that domain.
	{Version: 36, Piece: 64, SQL: []string{
		`ALTER TABLE queue_recipient ADD COLUMN owner TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE trail ADD COLUMN forwards TEXT NOT NULL DEFAULT ''`,
	}},
}

var tables = []engine.Table{
	{Rank: 32, Name: "submission_count", Key: "account_id", OfAccount: true},
	{Rank: 33, Name: "submission_limit", Key: "account_id", OfAccount: true},
	{Rank: 45, Name: "event", Key: "trail, id"},
	{Rank: 46, Name: "queue_destination", Key: "domain"},
	{Rank: 47, Name: "queue_lease", Key: "token"},
	{Rank: 48, Name: "queue_message", Key: "id", HoldsMessages: true},
	{Rank: 49, Name: "queue_recipient", Key: "id", Names: []string{"owner"},
		Mentions: engine.SQLMentions(`SELECT lower(address), 'queued message ' || queue_id
			FROM queue_recipient WHERE state < 3 AND instr(lower(address), ?)`, "")},
	{Rank: 50, Name: "route", Key: "domain", Mentions: engine.SQLMentions(
		"SELECT domain, 'route to ' || host FROM route WHERE domain = ?", "")},
	{Rank: 51, Name: "sts_policy", Key: "domain"},
	{Rank: 53, Name: "trail", Key: "id",
		Export: `SELECT t.name, t.at, t.sender, t.size FROM account a
			JOIN trail_address x ON x.address = a.address JOIN trail t ON t.id = x.trail
			WHERE a.id = ? AND t.id > a.id`},
	{Rank: 54, Name: "trail_address", Key: "address, trail"},
	{Rank: 75, Name: "outbox", Key: "id", OfAccount: true},
	{Rank: 84, Name: "sender_route", Key: "domain", Mentions: engine.SQLMentions(
		"SELECT domain, 'relay through ' || host FROM sender_route WHERE domain = ?", "")},
}

// recounts find rows whose counters are wrong.
var recounts = []string{
	`SELECT 'queued message ' || m.id || ': pending ' || m.pending FROM queue_message m LEFT JOIN queue_recipient r ON r.queue_id = m.id
		GROUP BY m.id HAVING m.pending <> total(r.state < 3 OR r.notice <> 0) OR (m.pending = 0) <> (m.message_id = 0) OR count(r.id) = 0`,
	`SELECT 'destination ' || ifnull(d.domain, q.domain) || ': next ' || ifnull(d.next, '-') || ', first due ' || ifnull(q.first, '-')
		FROM queue_destination d FULL JOIN (SELECT domain, min(next) AS first FROM queue_recipient WHERE state = 0 GROUP BY domain) q
		ON q.domain = d.domain WHERE d.next IS NOT q.first`,
	`SELECT 'queued recipient ' || r.id || ': lease ' || r.lease FROM queue_recipient r
		WHERE (r.state = 1) <> (r.lease <> 0) OR r.lease <> 0 AND NOT EXISTS (SELECT 1 FROM queue_lease l WHERE l.token = r.lease)`,
}
