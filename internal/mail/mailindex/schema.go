package mailindex

import "trivet/storage/engine"

// schema has the tables of this part. The columns and indexes that it uses in other tables are in
// the schemas of the engine and of package mailbox. Names and threads are thread.Key values.
var schema = []engine.Step{
	{Version: 37, Piece: 3, SQL: []string{
		// Maps each message id seen in Message-ID or a reference to its thread. The id from which
		// the thread's name derives needs no row.
		`CREATE TABLE thread_link (name BLOB PRIMARY KEY, thread BLOB NOT NULL)
			STRICT, WITHOUT ROWID`,
		`CREATE INDEX thread_link_thread ON thread_link (thread)`,
		// The message id from which a thread's name derives. Without a row, that is the Message-ID
		// of the thread's messages.
		`CREATE TABLE thread_root (thread BLOB PRIMARY KEY, root TEXT NOT NULL)
			STRICT, WITHOUT ROWID`,
		// How many threads have messages in exactly these mailboxes: two or more ids, ascending.
		`CREATE TABLE thread_spread (account_id INTEGER NOT NULL, mailboxes TEXT NOT NULL,
			threads INTEGER NOT NULL, PRIMARY KEY (account_id, mailboxes)) STRICT, WITHOUT ROWID`,
		// Mailboxes that may have messages without a thread, up to a UID.
		`CREATE TABLE thread_backlog (mailbox_id INTEGER PRIMARY KEY, uid INTEGER NOT NULL) STRICT`,

		// The accounts that have a change log. Entries up to floor are forgotten.
		`CREATE TABLE mail_log (account_id INTEGER PRIMARY KEY, floor INTEGER NOT NULL) STRICT`,
		// See changelog.Entry. at is in Unix milliseconds.
		`CREATE TABLE mail_change (account_id INTEGER NOT NULL, id INTEGER NOT NULL,
			at INTEGER NOT NULL, kind INTEGER NOT NULL, mailbox_id INTEGER NOT NULL,
			uid INTEGER NOT NULL, message_id INTEGER NOT NULL, thread BLOB,
			last_uid INTEGER NOT NULL, modseq INTEGER NOT NULL, PRIMARY KEY (account_id, id))
			STRICT, WITHOUT ROWID`,
	}},
}

var tables = []engine.Table{
	{Rank: 180, Name: "thread_link", Key: "name", Bulk: true},
	{Rank: 181, Name: "thread_root", Key: "thread", Bulk: true,
		Export: `SELECT DISTINCT r.root FROM mailbox b
			CROSS JOIN mailbox_message i ON i.mailbox_id = b.id
			CROSS JOIN thread_root r ON r.thread = i.thread WHERE b.account_id = ? ORDER BY 1`},
	{Rank: 182, Name: "thread_spread", Key: "account_id, mailboxes", OfAccount: true},
	{Rank: 183, Name: "thread_backlog", Key: "mailbox_id"},
	{Rank: 184, Name: "mail_log", Key: "account_id", OfAccount: true},
	{Rank: 185, Name: "mail_change", Key: "account_id, id", OfAccount: true, Bulk: true},
}

// recounts find counters and rows that do not agree with the messages.
var recounts = []string{
	`SELECT 'mailbox ' || b.id || ': counts ' || b.threads || ' threads' FROM mailbox b
		WHERE b.threads <> (SELECT count(DISTINCT thread) FROM mailbox_message
			WHERE mailbox_id = b.id)`,
	`SELECT 'mailboxes ' || mailboxes || ': the count of their common threads is off by ' ||
		sum(threads) FROM (SELECT mailboxes, threads FROM thread_spread UNION ALL
			SELECT group_concat(mailbox_id, ' ' ORDER BY mailbox_id), -1
			FROM (SELECT DISTINCT thread, mailbox_id FROM mailbox_message WHERE thread IS NOT NULL
				AND +mailbox_id IN (SELECT id FROM mailbox))
			GROUP BY thread HAVING count(*) > 1)
		GROUP BY mailboxes HAVING sum(threads) <> 0`,
	`SELECT 'thread ' || hex(thread) || ': has links, but no message'
		FROM (SELECT thread FROM thread_link UNION SELECT thread FROM thread_root) l
		WHERE NOT EXISTS (SELECT 1 FROM mailbox_message i WHERE i.thread = l.thread)`,
	`SELECT 'mailbox ' || mailbox_id || ': has messages without a thread that will not get one'
		FROM mailbox_message i WHERE thread IS NULL AND +mailbox_id IN (SELECT id FROM mailbox)
		AND uid > ifnull((SELECT uid FROM thread_backlog k WHERE k.mailbox_id = i.mailbox_id), 0)
		AND (SELECT CAST(CAST(value AS TEXT) AS INTEGER) FROM setting
			WHERE name = 'cluster.level') >= 8
		GROUP BY mailbox_id`,
	`SELECT 'account ' || account_id || ': its change log begins below its floor'
		FROM mail_change LEFT JOIN mail_log USING (account_id)
		WHERE account_id NOT IN (SELECT removal_id FROM removed_span) GROUP BY account_id
		HAVING floor IS NULL OR min(id) <= floor`,
}
