package sql

import (
	"context"
	"math"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/journal"
)

// journalEntries scans the entries of a kind: all for an administrator, otherwise the account's
// own.
func (v *viewer) journalEntries(
	kind journal.JournalKind, q viewQuery, row func(journal.JournalEntry, int64, int64) viewRow,
) pages {
	low, high := q.times("at")
	from := v.store.firstOfJournal(low)

	sql := `SELECT id, at, node, account_id, address, sender, remote, service, outcome, text, count
		FROM journal WHERE kind = ?3 AND id > max(?1, ?4) ORDER BY id LIMIT ?2`
	args := []any{int64(kind), from}
	if !v.seesAll {
		sql = `SELECT id, at, node, account_id, address, sender, remote, service, outcome, text,
			count FROM journal WHERE kind = ?3 AND account_id = ?5 AND id > max(?1, ?4)
			ORDER BY id LIMIT ?2`
		args = append(args, v.id)
	}

	return v.byID(sql, args, func(st *sqlite.Stmt) viewRow {
		at := st.ColumnInt64(1)
		if outside(at, low, high) {
			return nil
		}

		return row(journal.JournalEntry{Kind: kind, Node: st.ColumnText(2),
			Account: st.ColumnInt64(3), Address: st.ColumnText(4), Sender: st.ColumnText(5),
			Remote: st.ColumnText(6), Service: st.ColumnText(7), Outcome: st.ColumnText(8),
			Text: st.ColumnText(9)},
			at, st.ColumnInt64(10))
	})
}

// firstOfJournal returns an ID below all entries written since the given time. IDs grow roughly
// with time; it allows a day for clock differences between nodes.
func (s *Store) firstOfJournal(since time.Time) (id int64) {
	ms := since.Add(-24 * time.Hour).UnixMilli()
	err := s.engine.Read(context.Background(), func(c *engine.Conn) error {
		low, high := int64(0), int64(0)
		if _, err := c.Row("SELECT ifnull(min(id), 0), ifnull(max(id), 0) FROM journal",
			func(st *sqlite.Stmt) {
				low, high = st.ColumnInt64(0), st.ColumnInt64(1)
			}); err != nil {
			return err
		}

		for low < high {
			middle := low + (high-low)/2
			at := int64(math.MaxInt64)
			next := int64(0)
			if _, err := c.Row("SELECT id, at FROM journal WHERE id > ? ORDER BY id LIMIT 1",
				func(st *sqlite.Stmt) {
					next, at = st.ColumnInt64(0), st.ColumnInt64(1)
				}, middle); err != nil {
				return err
			}

			if at >= ms {
				high = middle
			} else {
				low = next
				id = next
			}
		}
		return nil
	})
	if err != nil {
		return 0 // fall back to a full scan
	}
	return id
}

var viewLogin = viewTable{name: "login",
	text: "Login attempts of the last 90 days. An account sees its own.",
	columns: []viewColumn{
		{"at", kindTime, 0.01, ""},
		{"account", kindText, 0, "address of the account; NULL if it does not exist"},
		{"service", kindText, 0, "imap, smtp, pop3, sieve, jmap, dav, sql or web"},
		{"remote", kindText, 0, "address of the client"},
		{"outcome", kindText, 0, "success, credentials (a wrong password), needs-tls, needs-app-password, throttled, disabled"},
		{"count", kindInteger, 0, "number of repetitions within about two seconds"},
		{"node", kindText, 0, ""},
	},
	rows: func(v *viewer, _ context.Context, q viewQuery) (pages, error) {
		return v.journalEntries(journal.JournalLogin, q,
			func(e journal.JournalEntry, at, count int64) viewRow {
				return viewRow{millisValue(at), orNull(e.Address), orNull(e.Service),
					orNull(e.Remote),
					orNull(e.Outcome), count, orNull(e.Node)}
			}), nil
	}}

var viewRefusal = viewTable{name: "refusal", text: "Mail that was refused in the last 90 days, " +
	"temporarily (4xx) or permanently (5xx). An account sees mail to it and from it.",
	columns: []viewColumn{
		{"at", kindTime, 0.01, ""},
		{"sender", kindText, 0, "reverse path"},
		{"recipient", kindText, 0, "address"},
		{"remote", kindText, 0, "address of the client"},
		{"code", kindText, 0, "SMTP reply code, such as 550"},
		{"reason", kindText, 0, "the text of the reply"},
		{"count", kindInteger, 0, "number of repetitions within about two seconds"},
		{"node", kindText, 0, ""},
	},
	rows: func(v *viewer, _ context.Context, q viewQuery) (pages, error) {
		return v.journalEntries(journal.JournalRefusal, q,
			func(e journal.JournalEntry, at, count int64) viewRow {
				return viewRow{millisValue(at), orNull(e.Sender), orNull(e.Address),
					orNull(e.Remote),
					orNull(e.Outcome), orNull(e.Text), count, orNull(e.Node)}
			}), nil
	}}

var viewAudit = viewTable{name: "audit", text: "What operators and administrators changed, " +
	"and whose data they read in SQL, in the last 90 days. An account sees what concerns it.",
	columns: []viewColumn{
		{"at", kindTime, 0.01, ""},
		{"who", kindText, 0, "address of the administrator; operator: over the control socket"},
		{"operation", kindText, 0, "as account.add"},
		{"subject", kindText, 0, "the object of the action"},
		{"outcome", kindText, 0, "done, or the reason for the failure"},
		{"remote", kindText, 0, "address of the client"},
		{"node", kindText, 0, ""},
	},
	rows: func(v *viewer, _ context.Context, q viewQuery) (pages, error) {
		return v.journalEntries(journal.JournalChange, q,
			func(e journal.JournalEntry, at, _ int64) viewRow {
				return viewRow{millisValue(at), orNull(e.Address), orNull(e.Service),
					orNull(e.Text),
					orNull(e.Outcome), orNull(e.Remote), orNull(e.Node)}
			}), nil
	}}
