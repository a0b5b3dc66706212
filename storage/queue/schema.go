package queue

import "trivet/storage/engine"

// schema holds this package's migrations. Times are Unix milliseconds unless noted.
var schema = []engine.Step{
	// The outbound queue and the delivery traces.
	{Version: 5, SQL: []string{
		// A message with remote recipients. message_id holds one reference to the content, or is 0
		// when the message is finished. pending counts the recipients that still need the content.
		// options holds the bits from Outbound.options.
		`CREATE TABLE queue_message (
		id INTEGER PRIMARY KEY, message_id INTEGER NOT NULL, trail INTEGER NOT NULL, sender TEXT NOT NULL, envelope_id TEXT NOT NULL,
		options INTEGER NOT NULL, account_id INTEGER NOT NULL, size INTEGER NOT NULL, created INTEGER NOT NULL, pending INTEGER NOT NULL) STRICT`,
		// A recipient of a queued message. next is the time of the next attempt, and lease the
		// token of the current attempt or 0. notice holds the notifications still to be sent, told
		// those already sent. doubtful is 1 after a lost lease, when the remote server may have
		// accepted the message.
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
		// The earliest due time for each domain. It lets the scheduler treat domains equally,
		// however many recipients each has.
		`CREATE TABLE queue_destination (domain TEXT PRIMARY KEY, next INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
		`CREATE INDEX queue_destination_next ON queue_destination (next)`,
		// token is the log index of the command that granted the lease, used for fencing.
		`CREATE TABLE queue_lease (token INTEGER PRIMARY KEY, node TEXT NOT NULL, expires INTEGER NOT NULL) STRICT`,
		// The start of a delivery trace: who sent the message, how, and to whom. delivered and
		// queued hold one address per line.
		`CREATE TABLE trail (
		id INTEGER PRIMARY KEY, name TEXT NOT NULL, at INTEGER NOT NULL, node TEXT NOT NULL, sender TEXT NOT NULL,
		remote TEXT NOT NULL, via TEXT NOT NULL, verdict TEXT NOT NULL, size INTEGER NOT NULL,
		delivered TEXT NOT NULL, queued TEXT NOT NULL) STRICT`,
		`CREATE INDEX trail_name ON trail (name)`,
		// Finds trails by the address of a sender or recipient, in lower case.
		`CREATE TABLE trail_address (address TEXT NOT NULL, trail INTEGER NOT NULL, PRIMARY KEY (address, trail)) STRICT, WITHOUT ROWID`,
		// The later events of a trace, one row for each recipient and step.
		`CREATE TABLE event (
		trail INTEGER NOT NULL, id INTEGER NOT NULL, at INTEGER NOT NULL, node TEXT NOT NULL, kind INTEGER NOT NULL,
		address TEXT NOT NULL, remote TEXT NOT NULL, reply TEXT NOT NULL, PRIMARY KEY (trail, id)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 8, Piece: 2, SQL: []string{
		// An account's submissions in one hour, numbered from 1970. Earlier hours do not count.
		`CREATE TABLE submission_count (account_id INTEGER PRIMARY KEY, hour INTEGER NOT NULL, messages INTEGER NOT NULL, recipients INTEGER NOT NULL) STRICT`,
		// Per-account overrides of the submission limits: 0 is unlimited, -1 uses the setting.
		`CREATE TABLE submission_limit (account_id INTEGER PRIMARY KEY, messages INTEGER NOT NULL, recipients INTEGER NOT NULL) STRICT`,
	}},
	{Version: 9, Piece: 1, SQL: []string{
		// The relay that receives a domain's mail instead of its MX hosts; "*" is the default
		// route. password is secret and appears in no view or response.
		`CREATE TABLE route (domain TEXT PRIMARY KEY, host TEXT NOT NULL, port INTEGER NOT NULL, tls INTEGER NOT NULL,
		user TEXT NOT NULL, password TEXT NOT NULL) STRICT, WITHOUT ROWID`,
		// MTA-STS policies as fetched (RFC 8461), kept until they expire.
		`CREATE TABLE sts_policy (domain TEXT PRIMARY KEY, id TEXT NOT NULL, policy TEXT NOT NULL, fetched INTEGER NOT NULL, expires INTEGER NOT NULL)
		STRICT, WITHOUT ROWID`,
		`CREATE INDEX sts_policy_expires ON sts_policy (expires)`,
	}},
	{Version: 15, Piece: 1, SQL: []string{
		// A draft scheduled for sending at due. claimed is when a node began to send it. problem is
		// the reason for a refusal, which stays until the owner has seen it. The source message is
		// flagged after sending.
		`CREATE TABLE outbox (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, mailbox_id INTEGER NOT NULL, uid INTEGER NOT NULL, due INTEGER NOT NULL,
		claimed INTEGER NOT NULL, source_mailbox INTEGER NOT NULL, source_uid INTEGER NOT NULL, source_flag TEXT NOT NULL, problem TEXT NOT NULL,
		UNIQUE (mailbox_id, uid)) STRICT`,
		`CREATE INDEX outbox_due ON outbox (due) WHERE problem = ''`,
		`CREATE INDEX outbox_account ON outbox (account_id)`,
	}},
	// The relay for all outbound mail of a domain's users and forwards. password is secret and
	// appears in no view or response.
	{Version: 19, SQL: []string{
		`CREATE TABLE sender_route (domain TEXT PRIMARY KEY, host TEXT NOT NULL, port INTEGER NOT NULL, tls INTEGER NOT NULL,
		user TEXT NOT NULL, password TEXT NOT NULL) STRICT, WITHOUT ROWID`,
	}},
	// origin is the sender before rewriting, on_for the local address that forwards the message,
	// and sent_to the recipients as the sender gave them, one per line.
	{Version: 32, SQL: []string{
		`ALTER TABLE trail ADD COLUMN origin TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE trail ADD COLUMN on_for TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE trail ADD COLUMN sent_to TEXT NOT NULL DEFAULT ''`,
	}},
	// owner is the domain that forwards the message to the recipient. forwards has a line for each
	// forwarded recipient of a submitted message: the address, a tab and that domain.
	{Version: 36, Piece: 64, SQL: []string{
		`ALTER TABLE queue_recipient ADD COLUMN owner TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE trail ADD COLUMN forwards TEXT NOT NULL DEFAULT ''`,
	}},
	{Version: 39, Piece: 46, SQL: []string{
		// The decoded subject, and the address in From.
		`ALTER TABLE trail ADD COLUMN subject TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE trail ADD COLUMN author TEXT NOT NULL DEFAULT ''`,
		// The accounts that submitted or received a message, with their addresses at that time. For
		// a recipient, mailbox is where its copy was stored and cause is why; filter and position
		// identify the rule. message_id and thread find the copy after a move, and hold no reference.
		`CREATE TABLE trail_account (trail INTEGER NOT NULL, account_id INTEGER NOT NULL, address TEXT NOT NULL,
		mailbox TEXT NOT NULL DEFAULT '', cause TEXT NOT NULL DEFAULT '', filter TEXT NOT NULL DEFAULT '',
		position INTEGER NOT NULL DEFAULT 0, message_id INTEGER NOT NULL DEFAULT 0, thread BLOB,
		PRIMARY KEY (trail, account_id)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 48, Piece: 930, SQL: []string{
		// The [RouteOptions] of the routes that have any. sender is 1 for a row of sender_route. oauth
		// is secret and appears in no view or response.
		`CREATE TABLE route_option (domain TEXT NOT NULL, sender INTEGER NOT NULL, shared INTEGER NOT NULL,
		implicit_tls INTEGER NOT NULL, connections INTEGER NOT NULL, rate INTEGER NOT NULL, send_as TEXT NOT NULL,
		one_signature INTEGER NOT NULL, oauth TEXT NOT NULL, PRIMARY KEY (domain, sender)) STRICT, WITHOUT ROWID`,
		// The networks or SPF names of gateways.
		`CREATE TABLE gateway (network TEXT PRIMARY KEY) STRICT, WITHOUT ROWID`,
	}},
	{Version: 51, Piece: 20, SQL: []string{
		// The rest of a [Gateway] that is more than a network. networks are separated by spaces.
		`CREATE TABLE gateway_option (name TEXT PRIMARY KEY, networks TEXT NOT NULL, results TEXT NOT NULL,
		problem TEXT NOT NULL) STRICT, WITHOUT ROWID`,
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
	{Rank: 460, Name: "trail_account", Key: "trail, account_id", OfAccount: true, Bulk: true,
		Export: `SELECT t.name, t.subject, t.author, x.address, x.mailbox, x.cause, x.filter, x.position
			FROM trail_account x JOIN trail t ON t.id = x.trail WHERE x.account_id = ?`},
	{Rank: 75, Name: "outbox", Key: "id", OfAccount: true},
	{Rank: 84, Name: "sender_route", Key: "domain", Mentions: engine.SQLMentions(
		"SELECT domain, 'relay through ' || host FROM sender_route WHERE domain = ?", "")},
	{Rank: 930, Name: "route_option", Key: "domain, sender", Mentions: engine.SQLMentions(
		"SELECT send_as, 'sender on the route ' || domain FROM route_option WHERE instr(send_as, ?)", "")},
	{Rank: 931, Name: "gateway", Key: "network"},
	{Rank: 1080, Name: "gateway_option", Key: "name"},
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
