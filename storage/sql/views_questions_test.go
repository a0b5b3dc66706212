package sql_test

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/storage"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

const generatedUntil = "'2026-12-01'"

// generateMail writes messages from 5,000 senders and five years straight into the inboxes of ten
// accounts. They share the body of a delivered message. Their ids are negative, so that the search
// indexer does not work on them meanwhile.
func generateMail(f *storagetest.Fixture, count int) {
	for i := range 10 {
		f.Clock.Advance(time.Second)
		f.MustDeliver(storagetest.RawMessage(i, 500), f.AddAccount(fmt.Sprintf("user%d@example.org", i)))
	}

	const numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1) "
	first := f.Count("SELECT min(id) FROM message")
	f.Exec(numbers+`INSERT INTO message (id, hash, size, refs, unreferenced, chunks, preview, envelope, bodystructure, structure)
		SELECT -(1 << 40) + i, CAST(format('%032d', i) AS BLOB), size, 1, 0, iif(length(chunks), chunks, ?3), preview,
			CAST('("Mon, 2 Mar 2026 10:00:00 +0000" "Number ' || i || '" ' ||
				replace('# # # ', '#', '(("A Writer" NIL "writer' || (i * i % 9973) || '" "example.net"))') ||
				'((NIL NIL "user" "example.org")) NIL NIL NIL "<' || i || '@example.net>")' AS BLOB),
			bodystructure, structure FROM message CROSS JOIN n WHERE id = ?2`, count, first, binary.AppendVarint(nil, first))
	f.Exec(numbers+`INSERT INTO mailbox_message
		(mailbox_id, uid, message_id, flags, keywords, modseq, size, internal_date, zone, save_date, thread)
		SELECT id, 1 + i, -(1 << 40) + 10 * i - k, iif(i % 3, 1, 3), '', i, 2000 + i * 7919 % 50000,
			unixepoch(`+generatedUntil+`) - (?1 - i) * 157680000 / ?1 - k, 0, 0, CAST(format('%d%015d', k, i) AS BLOB)
		FROM (SELECT id, row_number() OVER () - 1 AS k FROM mailbox WHERE name = 'INBOX') CROSS JOIN n`, count/10)
	f.Exec(`UPDATE mailbox SET (messages, size, uidnext) =
		(SELECT count(*), sum(size), max(uid) + 1 FROM mailbox_message WHERE mailbox_id = id)
		WHERE name = 'INBOX'`)
}

// plainTables has the rows and columns of the views that the questions read. Its indexes follow.
var plainTables = []struct{ name, columns, where string }{
	{"account", "address, quota_bytes", "true"},
	{"mailbox", "id, account, name, special_use, messages, bytes, shared", "true"},
	{"message", "account, mailbox_id, uid, id, received, subject, from_name, from_address, size, answered", "true"},
	{"my_email", "account, mailbox_id, mailbox, uid, received, direction, junk, from_name, from_address, size", "true"},
	{"email", "account, mailbox_id, uid, received, subject, from_name, from_address, answered, automatic, direction, thread, message_id",
		"received > '2026-10-31'"},
}

const plainIndexes = `CREATE UNIQUE INDEX a ON mailbox (id); CREATE UNIQUE INDEX b ON message (mailbox_id, uid);
	CREATE INDEX c ON message (mailbox_id, received); CREATE INDEX d ON message (from_address);
	CREATE INDEX e ON my_email (received); CREATE INDEX f ON email (mailbox_id, uid); CREATE INDEX g ON email (thread);`

// copier is a sink that inserts its rows into a table.
type copier struct {
	to     *sqlite.Conn
	insert string
}

func (copier) Columns([]sql.SQLColumn) error { return nil }

func (c copier) Row(row []sql.SQLValue) error {
	return sqlitex.Execute(c.to, c.insert, &sqlitex.ExecOptions{Args: row})
}

// besidePlain returns two functions that answer a query on the same generated mail: by the views,
// and by ordinary tables.
func besidePlain(f *storagetest.Fixture, count int) (views, plain func(query string) string) {
	t := f.T
	generateMail(f, count)
	s, err := f.OpenSQL(t.Context(), sql.SQLUser{Operator: true}, sql.MailDatabase, "")
	f.Must(err)
	t.Cleanup(s.Close)

	run := func(query string, sink sql.SQLSink) {
		_, _, err := s.Run(t.Context(), sql.SQLStatement{SQL: query}, sink)
		f.Must(err)
	}

	c, err := sqlite.OpenConn(filepath.Join(t.TempDir(), "plain.db"), sqlite.OpenReadWrite, sqlite.OpenCreate)
	f.Must(err)
	t.Cleanup(func() { c.Close() })

	commit := sqlitex.Save(c)
	for _, table := range plainTables {
		f.Must(sqlitex.ExecuteTransient(c, "CREATE TABLE "+table.name+" ("+table.columns+")", nil))
		insert := "INSERT INTO " + table.name + " VALUES (?" + strings.Repeat(", ?", strings.Count(table.columns, ",")) + ")"
		run("SELECT "+table.columns+" FROM "+table.name+" WHERE "+table.where, copier{c, insert})
	}

	err = sqlitex.ExecuteScript(c, plainIndexes, nil)
	commit(&err)
	f.Must(err)

	views = func(query string) string {
		var rows sql.SQLRows
		run(query, &rows)
		return storagetest.Lines(rows.Data)
	}

	plain = func(query string) string {
		var rows [][]sql.SQLValue
		f.Must(sqlitex.Execute(c, query, &sqlitex.ExecOptions{ResultFunc: func(st *sqlite.Stmt) error {
			rows = append(rows, rowOf(st))
			return nil
		}}))
		return storagetest.Lines(rows)
	}
	return views, plain
}

func withoutTimeLimit(c *storage.Config) { c.SQL.ReadTime = time.Hour }

func rowOf(st *sqlite.Stmt) []sql.SQLValue {
	row := make([]sql.SQLValue, st.ColumnCount())
	for i := range row {
		if st.ColumnType(i) == sqlite.TypeFloat {
			row[i] = st.ColumnFloat(i)
		} else if !st.ColumnIsNull(i) {
			row[i] = st.ColumnText(i)
		}
	}
	return row
}

// questions returns three common aggregates and four built-in queries, by name.
func questions(t testing.TB) [][2]string {
	all := [][2]string{
		{"senders", "SELECT from_address, count(*) FROM message GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10"},
		{"volume", "SELECT strftime('%Y-%m', received), count(*) FROM message GROUP BY 1"},
		{"space", "SELECT account, sum(size) FROM message GROUP BY 1"},
	}

	for _, name := range []string{"writers", "months", "quota", "unanswered"} {
		q, err := sql.FindMailQuery(name)
		if err != nil {
			t.Fatal(err)
		}
		query, _ := q.With(nil) // the defaults are valid
		all = append(all, [2]string{name, strings.ReplaceAll(query, "'now'", generatedUntil)})
	}
	return all
}

func TestQuestionsAgreeWithPlainTables(t *testing.T) {
	views, plain := besidePlain(storagetest.NewFixture(t), 3000)
	for _, q := range questions(t) {
		if got, want := views(q[1]), plain(q[1]); got != want || want == "" {
			t.Errorf("%s:\n%s\nwant\n%s", q[0], got, want)
		}
	}
}

// BenchmarkQuestions compares the views with plain tables on a million messages, or a twentieth
// with -short. It takes processor time, which other programs disturb less than the clock's.
// The first answer, without summaries in memory, is reported apart.
func BenchmarkQuestions(b *testing.B) {
	count := 1_000_000
	if testing.Short() {
		count /= 20
	}

	f := storagetest.NewFixture(b, withoutTimeLimit)
	views, plain := besidePlain(f, count)
	for _, q := range questions(b) {
		b.Run(q[0], func(b *testing.B) {
			f.ClearSummaries()
			first := millisOf(views, q[1])

			var byViews, byTables float64
			for b.Loop() {
				byViews += millisOf(views, q[1])
				byTables += millisOf(plain, q[1])
			}

			b.ReportMetric(first, "first-ms")
			b.ReportMetric(byViews/float64(b.N), "views-ms")
			b.ReportMetric(byTables/float64(b.N), "plain-ms")
			b.ReportMetric(byViews/byTables, "ratio")
		})
	}
}

// millisOf returns the processor time of an answer.
func millisOf(answer func(string) string, query string) float64 {
	before := processorTime()
	answer(query)
	return (processorTime() - before).Seconds() * 1000
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // these arguments cannot fail
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
