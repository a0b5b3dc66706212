package sql

import "strings"

// queryWriter writes the built-in queries in one dialect.
type queryWriter struct {
	postgreSQL bool
	ofAccount  bool // the queries are about the account in a parameter, and not about the user's own
}

// Parameters shared by several queries.
var (
	paramDays    = daysBack("30")
	paramLimit   = MailQueryParameter{"limit", "how many rows", "20"}
	paramAccount = MailQueryParameter{Name: "account"}
)

func daysBack(days string) MailQueryParameter {
	return MailQueryParameter{"days", "how many days back", days}
}

// queryPhrases are the parts of the queries that differ between SQLite and PostgreSQL.
var queryPhrases = map[string][2]string{
	"{then}":   {"datetime('now', '-' || CAST(:days AS INTEGER) || ' days')", "now() - CAST(:days AS integer) * interval '24 hours'"},
	"{limit}":  {"LIMIT CAST(:limit AS INTEGER)", "LIMIT CAST(:limit AS integer)"},
	"{month}":  {"substr(received, 1, 7)", "substr(received::date::text, 1, 7)"}, // to_char is slow
	"{hour}":   {"substr(received, 12, 2)", "substr((received AT TIME ZONE 'UTC')::text, 12, 2)"},
	"{lower}":  {"pg_lower", "lower"}, // SQLite's own knows only ASCII
	"{find}":   {"instr", "strpos"},
	"{concat}": {"group_concat", "string_agg"},
	"{exact}":  {"", "::numeric"},
	"{fence}":  {"LIMIT -1", "OFFSET 0"},
	"{now}":    {"datetime('now')", "to_char(now() AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS')"},
	"{today}":  {"date('now')", "current_date::text"},
	"{ahead}":  {"date('now', CAST(:days AS INTEGER) || ' days')", "(current_date + CAST(:days AS integer))::text"},
	"{back}":   {"date('now', -CAST(:days AS INTEGER) || ' days')", "(current_date - CAST(:days AS integer))::text"},
}

// write fills in the phrases of a query.
func (w queryWriter) write(template string) string {
	pairs := []string{"{my_email}", "my_email", "{me}", "SELECT account FROM me", "{granted}", "granted"}
	if w.ofAccount {
		pairs = []string{"{my_email}", "(SELECT * FROM email WHERE account = lower(:account))", "{me}", "SELECT lower(:account)",
			"{granted}", "false"}
	}

	for name, phrase := range queryPhrases {
		if w.postgreSQL {
			pairs = append(pairs, name, phrase[1])
		} else {
			pairs = append(pairs, name, phrase[0])
		}
	}
	return strings.NewReplacer(pairs...).Replace(template)
}

// builtInQuery is a [MailQuery] whose SQL has the placeholders of [queryWriter.write].
type builtInQuery struct {
	name, title string
	parameters  []MailQueryParameter
	template    string
}

// meOrShared lists the user's account, and those that share mailboxes with it.
const meOrShared = "({me} UNION SELECT account FROM mailbox WHERE {granted})"

// isMineOrShared excludes the other messages m of those accounts, which an administrator can read. The row of a
// shared message may name a copy that is not shared. CASE keeps SQLite from scanning once for each alternative.
const isMineOrShared = `CASE WHEN m.account IN ({me}) OR m.mailbox_id IN (SELECT id FROM mailbox WHERE {granted}) THEN true
  ELSE m.id IN (SELECT id FROM message WHERE mailbox_id IN (SELECT id FROM mailbox WHERE {granted})) END`

var builtInQueries = []builtInQuery{
	// An address is the account's own if it has sent under it as often as it has heard from it.
	{"writers", "Who writes to me most", []MailQueryParameter{daysBack("365"), paramLimit},
		`SELECT address, max(name) AS name, CAST(sum(came) AS bigint) AS messages, max(last) AS last
FROM (SELECT from_address AS address, count(*) FILTER (WHERE direction = 'in') AS came,
    max(from_name) FILTER (WHERE direction = 'in') AS name, max(received) FILTER (WHERE direction = 'in') AS last
  FROM {my_email} WHERE direction <> 'draft' AND NOT junk AND from_address <> account AND received >= {then}
  GROUP BY account, from_address HAVING count(*) < 2 * count(*) FILTER (WHERE direction = 'in')) w
GROUP BY address ORDER BY messages DESC, last DESC {limit}`},

	{"quota", "What is filling my quota", nil,
		`SELECT b.account, b.name AS mailbox, b.messages, b.bytes,
  round(100.0 * b.bytes / nullif(sum(b.bytes) OVER (PARTITION BY b.account), 0), 1) AS percent,
  round(100.0 * b.bytes / a.quota_bytes, 1) AS percent_of_quota
FROM mailbox b JOIN account a ON a.address = b.account WHERE b.bytes > 0 ORDER BY b.bytes DESC`},

	{"largest", "Which messages are the largest", []MailQueryParameter{paramLimit},
		`SELECT size, received, from_address, subject, attachments, mailboxes
FROM {my_email} ORDER BY size DESC {limit}`},

	{"refused", "Which messages were refused, and why", []MailQueryParameter{daysBack("7")},
		`SELECT at, sender, recipient, remote, code, reason, count
FROM refusal WHERE at >= {then} ORDER BY at DESC`},

	{"find-file", "Find a file that somebody sent",
		[]MailQueryParameter{
			{"from", "part of a name or address", ""},
			{"file", "part of its name, or its type as application/pdf", "pdf"},
			{"since", "first day", "2000-01-01"},
			{"until", "end date, exclusive", "2100-01-01"},
			paramLimit},
		`SELECT t.received, m.from_name, m.from_address, m.subject, t.name AS file, t.type, t.size, t.mailbox, t.uid
FROM attachment t JOIN email m ON m.mailbox_id = t.mailbox_id AND m.uid = t.uid
WHERE t.account IN ` + meOrShared + ` AND t.received >= :since AND t.received < :until
AND ({find}({lower}(t.name), {lower}(:file)) > 0 OR t.type = lower(:file))
AND {find}({lower}(coalesce(m.from_name, '') || ' ' || coalesce(m.from_address, '')), {lower}(:from)) > 0
AND ` + isMineOrShared + `
ORDER BY t.received DESC {limit}`},

	{"find", "Find messages by their words", []MailQueryParameter{{"words", "words that must all occur", ""}, paramLimit},
		`SELECT m.received, m.from_address, m.subject, m.mailbox, m.uid
FROM search(:words) s JOIN email m ON m.mailbox_id = s.mailbox_id AND m.uid = s.uid
WHERE s.account IN ` + meOrShared + `
AND ` + isMineOrShared + `
ORDER BY m.received DESC {limit}`},

	{"unread", "Who sends what I do not read", []MailQueryParameter{daysBack("90"), paramLimit},
		`SELECT from_address, count(*) AS messages, count(*) FILTER (WHERE NOT seen) AS unread,
  round(100.0 * count(*) FILTER (WHERE NOT seen) / count(*)) AS percent, sum(size) AS bytes
FROM {my_email} WHERE direction = 'in' AND received >= {then}
GROUP BY from_address HAVING count(*) FILTER (WHERE NOT seen) > 0 ORDER BY unread DESC {limit}`},

	// The fence makes SQLite sort first, so that it reads only the headers of the newest messages.
	{"unanswered", "What did people write to me that I have not answered", []MailQueryParameter{paramDays, paramLimit},
		`SELECT m.received, m.from_name, m.from_address, m.subject
FROM (SELECT mailbox_id, uid, received FROM {my_email}
  WHERE mailbox = 'INBOX' AND received >= {then} ORDER BY received DESC {fence}) n
CROSS JOIN email m WHERE m.mailbox_id = n.mailbox_id AND m.uid = n.uid AND NOT m.automatic AND NOT m.answered
AND CASE WHEN m.from_address IN (SELECT from_address FROM {my_email} WHERE direction = 'out' AND received >= {then}) THEN NOT EXISTS (
    SELECT 1 FROM email o WHERE o.account = m.account AND o.thread = m.thread AND o.message_id = m.message_id AND o.direction = 'out')
  ELSE true END
ORDER BY n.received DESC {limit}`},

	{"lists", "Which mailing lists and newsletters come, and do I read them", []MailQueryParameter{daysBack("90"), paramLimit},
		`SELECT list, count(*) AS messages, count(*) FILTER (WHERE NOT seen) AS unread, sum(size) AS bytes, max(received) AS last
FROM {my_email} WHERE direction = 'in' AND received >= {then}
GROUP BY list HAVING count(list) > 0 ORDER BY messages DESC {limit}`},

	{"conversations", "Which conversations are the longest", []MailQueryParameter{paramLimit},
		`SELECT max(subject) FILTER (WHERE position = 1) AS subject, count(*) AS messages, count(*) FILTER (WHERE NOT seen) AS unseen,
  count(DISTINCT from_address) AS people, min(received) AS first, max(received) AS last, sum(size) AS bytes
FROM (SELECT account, thread, subject, seen, from_address, received, size,
    row_number() OVER (PARTITION BY account, thread ORDER BY received, id) AS position
  FROM email m WHERE account IN ` + meOrShared + ` AND thread IS NOT NULL
  AND ` + isMineOrShared + `) n
GROUP BY account, thread ORDER BY messages DESC, last DESC {limit}`},

	{"months", "How much mail came, month by month", nil,
		`SELECT {month} AS month, count(*) AS messages, sum(size) AS bytes
FROM {my_email} WHERE direction = 'in' GROUP BY 1 ORDER BY 1 DESC`},

	{"hours", "At which hours does mail come", []MailQueryParameter{paramDays},
		`SELECT {hour} AS hour_utc, count(*) AS messages
FROM {my_email} WHERE direction = 'in' AND received >= {then} GROUP BY 1 ORDER BY 1`},

	{"old-files", "Which old files could go",
		[]MailQueryParameter{{"days", "older than so many days", "365"}, {"octets", "larger than so many bytes", "1000000"}, paramLimit},
		`SELECT t.received, t.name AS file, t.type, t.size, t.mailbox, t.uid
FROM attachment t JOIN email m ON m.mailbox_id = t.mailbox_id AND m.uid = t.uid
WHERE t.account IN ({me}) AND t.received < {then} AND t.size > CAST(:octets AS BIGINT)
ORDER BY t.size DESC {limit}`},

	{"junk", "Why is that in Junk", []MailQueryParameter{paramDays, paramLimit},
		`SELECT m.received, m.from_address, m.subject, round(m.spam{exact}, 3) AS spam,
  {concat}(r.name || ' ' || round(r.points{exact}, 1), ', ') AS reasons
FROM message m JOIN spam_reason r ON r.mailbox_id = m.mailbox_id AND r.uid = m.uid
WHERE m.mailbox_id IN (SELECT id FROM mailbox WHERE special_use = '\Junk' AND account IN ({me})) AND m.received >= {then}
GROUP BY m.mailbox_id, m.uid, 1, 2, 3, 4 ORDER BY m.received DESC {limit}`},

	{"undelivered", "What did I send that has not arrived", []MailQueryParameter{paramDays},
		`SELECT at, sender, recipient, state, reply, finished
FROM delivery WHERE direction = 'out' AND state <> 'sent' AND at >= {then} ORDER BY at DESC`},

	{"waiting", "What waits to be sent", nil,
		`SELECT created, account, sender, recipient, state, attempts, next, reply
FROM queue WHERE state IN ('due', 'leased', 'held') ORDER BY created`},

	{"logins", "From where did somebody log in", []MailQueryParameter{paramDays, {"limit", "how many rows", "100"}},
		`SELECT account, service, remote, outcome, sum(count) AS times, max(at) AS last
FROM login WHERE at >= {then} GROUP BY account, service, remote, outcome ORDER BY last DESC {limit}`},

	{"agenda", "What is on this week", []MailQueryParameter{{"days", "how many days ahead", "7"}},
		`SELECT starts, ends, summary, location, calendar FROM occurrence({today}, {ahead})
WHERE account IN ({me} UNION SELECT account FROM calendar WHERE {granted})
AND CASE WHEN account IN ({me}) THEN true ELSE calendar_id IN (SELECT id FROM calendar WHERE {granted}) END
AND status IS DISTINCT FROM 'cancelled' ORDER BY starts`},

	{"unmet", "Whom have I not met for a long time", []MailQueryParameter{daysBack("730"), paramLimit},
		`SELECT a.address, max(a.name) AS name, max(o.starts) AS last, count(*) AS meetings
FROM occurrence({back}, {now}) o
` + myAttendees + ` AND a.answer <> 'declined'
GROUP BY a.address ORDER BY last {limit}`},

	{"invited", "Who has not answered my invitations", []MailQueryParameter{{"days", "how many days ahead", "90"}},
		`SELECT min(o.starts) AS starts, min(o.summary) AS summary, a.address, max(a.name) AS name
FROM occurrence({now}, {ahead}) o
` + myAttendees + ` AND o.organizer = o.account AND a.answer = 'needs-action'
GROUP BY o.uid, a.address ORDER BY 1, 3`},
}

// myAttendees joins the user's occurrences o with their other attendees a.
const myAttendees = `CROSS JOIN attendee a WHERE a.account = o.account AND a.calendar_id = o.calendar_id AND a.uid = o.uid AND a.override = o.override
AND o.account IN ({me}) AND a.address <> o.account AND o.status IS DISTINCT FROM 'cancelled'`
