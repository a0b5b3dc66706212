package sql_test

import (
	"fmt"
	"testing"

	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// ask returns the result of a query, and how many rows of mail.db it read.
func ask(t *testing.T, s sql.SQLSession, query string) (string, int64) {
	t.Helper()
	var rows sql.SQLRows
	before := sql.RowsRead(s)

	if _, _, err := s.Run(t.Context(), sql.SQLStatement{SQL: query}, &rows); err != nil {
		t.Errorf("%s: %v", query, err)
	}
	return storagetest.Lines(rows.Data), sql.RowsRead(s) - before
}

func TestViewsReadOnlyWhatIsNeeded(t *testing.T) {
	const messages, cards = 400, 100
	f, s := newLargeAccount(t, messages, cards)
	const count = "SELECT count(*) FROM "
	for _, test := range []struct {
		sql, want string
		most      int64
	}{
		{count + "message", "400", 0},
		{count + "message WHERE mailbox = 'INBOX' AND NOT seen", "266", 0},
		{"SELECT mailbox, count(*), sum(seen) FROM message GROUP BY 1", "INBOX 400 134", 0},
		{count + "message WHERE from_address = 'writer7@example.net'", "8", 8},
		{count + "message WHERE from_address = 'WRITER7@example.net'", "8", 8},
		{count + "message WHERE from_address = 'WRITER7@example.net' COLLATE NOCASE", "8", 8},
		{count + "message WHERE from_address IN ('writer7@example.net', 'writer8@example.net')", "16", 16},
		{count + "message WHERE from_address IN ('writer7@example.net', 5, NULL)", "8", messages},
		{count + "recipient WHERE kind = 'from' AND address = 'writer7@example.net'", "8", 8},
		{count + "message WHERE subject = 'Café number 77.'", "1", 1},
		{count + "message WHERE subject LIKE 'CAF_ number 12%'", "11", 11},
		{count + "message WHERE subject GLOB '*number 12[0-4].'", "5", 11},
		{count + "message WHERE subject NOT LIKE '%number 12%'", "389", messages},
		{"SELECT group_concat(uid) FROM message WHERE thread = '<76@x>'", "77,78,79,80", 4},
		{"SELECT subject, messages, unseen, people FROM thread WHERE thread = '<76@x>'",
			"Café number 76. 4 3 4", 4},
		{count + "message WHERE thread = '<77@x>'", "0", 0},
		{count + "message WHERE received BETWEEN '2026-01-01 01:00:00' AND '2026-01-01 01:09:00'", "10", 10},
		{count + "message WHERE received < '2026-01-01 01:00' AND from_address LIKE 'writer7@%'", "2", 2},
		{count + "body WHERE id = (SELECT id FROM message WHERE uid = 5)", "1", 2},
		{count + `search('"body 77"')`, "1", 1},

		// The scans of an OR are merged by the ids of their rows.
		{count + "message WHERE uid = 7 OR received = '2026-01-01 00:09:00'", "2", messages + 1},
		{count + "message WHERE uid = 10 OR received = '2026-01-01 00:09:00'", "1", messages + 1},
		{count + "message a RIGHT JOIN message b ON b.uid = a.uid + 1 WHERE a.uid IS NULL", "1", 4 * messages},

		{count + "attendee a JOIN contact c ON c.address = a.address", "100", 4 * cards},
		{count + "attendee a JOIN contact c ON lower(c.address) = lower(a.address)", "100", 4 * cards},
		{count + "attendee a WHERE EXISTS (SELECT 1 FROM contact c WHERE c.address = a.address)",
			"100", 4 * cards},
		{"SELECT sum((" + count + "message WHERE from_address = c.address)) FROM contact c", "400",
			3 * messages},
		{count + "message m JOIN contact c ON c.address = m.from_address", "400", 3 * messages},
		{count + "message a JOIN message b ON b.in_reply_to = a.message_id", "300", 4 * messages},
		{count + "message m JOIN recipient r USING (id) WHERE r.kind = 'to'", "400", 4 * messages},
		{count + "message m CROSS JOIN contact c ON c.uid = m.uid", "99", 3 * messages}, // text and number
		{count + "message m JOIN body b USING (mailbox_id, uid) WHERE m.uid < 4", "3", 7},
	} {
		if got, read := ask(t, s, test.sql); got != test.want || read > test.most {
			t.Errorf("%s\n= %s after %d rows, want %s after at most %d",
				test.sql, got, read, test.want, test.most)
		}
	}

	if held := f.JoinBytes().Load(); held != 0 {
		t.Errorf("%d bytes are held after the statements, want 0", held)
	}

	f.JoinBytes().Store(1 << 40)
	if got, _ := ask(t, s, count+"attendee a JOIN contact c USING (address) WHERE a.uid < '2'"); got != "12" {
		t.Errorf("a join without memory: %s, want 12", got)
	}
}

// TestJoinsOfAllViews joins each view to itself on each column, and compares with SQLite's own join.
func TestJoinsOfAllViews(t *testing.T) {
	f, _, _, admin := newViewFixture(t)
	s, err := f.OpenSQL(t.Context(), sql.SQLUser{AccountID: admin.ID, Admin: true}, sql.MailDatabase, "")
	f.Must(err)
	defer s.Close()

	for _, view := range sql.MailViews() {
		for _, c := range view.Columns {
			const join = `SELECT count(*) FROM %[1]s a LEFT JOIN %[1]s b ON b."%[2]s" = a."%[2]s"`
			got, _ := ask(t, s, fmt.Sprintf(join, view.Name, c.Name))
			want, _ := ask(t, s, fmt.Sprintf("WITH v AS MATERIALIZED (SELECT * FROM %s) ", view.Name)+
				fmt.Sprintf(join, "v", c.Name))
			if got != want {
				t.Errorf("%s.%s: %s rows, want %s", view.Name, c.Name, got, want)
			}
		}
	}
}

func TestThreadsCountCopiesOnce(t *testing.T) {
	f, alice, _, _ := newViewFixture(t)
	const query = "SELECT subject, messages, unseen, bytes FROM thread"
	before := storagetest.Lines(f.MustSQL(alice, sql.MailDatabase, query))
	f.MustAppend(f.Inbox(alice), []byte(withFile), 0)

	want := fmt.Sprint("The café plan 2 1 ", len(withFile)+len(answerToIt))
	if got := storagetest.Lines(f.MustSQL(alice, sql.MailDatabase, query)); got != want || before != want {
		t.Errorf("%s, with a copy %s, want %s", before, got, want)
	}
}
