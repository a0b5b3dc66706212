package sql_test

import (
	"fmt"
	"testing"

	"trivet/internal/storage/sqlhook"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// TestJoinsOfViewsAreNotQuadratic reads a counter of the whole process, and so must not be parallel.
func TestJoinsOfViewsAreNotQuadratic(t *testing.T) {
	const size = 100
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	for i := range size {
		f.MustDeliver(fmt.Appendf(nil, "From: c%d@far.test\r\nSubject: Offer %[1]d\r\n\r\nhello\r\n", i), ann)
	}

	for _, query := range []string{
		"count(*) FROM message a JOIN message b ON lower(a.subject) = lower(b.subject)",
		"count(b.id) FROM message a LEFT JOIN message b ON a.subject = trim(b.subject) AND b.size > 0",
		"count(*) FROM message a WHERE NOT EXISTS (SELECT * FROM message WHERE upper(subject) = a.subject)",
		"count(*) FROM message a WHERE NOT EXISTS (SELECT 1 FROM message b WHERE b.subject = a.from_address)",
		"sum((SELECT count(*) FROM message b WHERE lower(b.subject) = lower(a.subject))) FROM message a",
		"count(*) FROM message a FULL JOIN message b ON a.subject = b.subject",
		"count(b.id) FROM message a FULL JOIN message b ON lower(a.subject) = lower(b.subject)",
		"count(*) FROM message a, message b WHERE a.subject = b.subject AND a.size > 0 OR a.subject = b.subject AND b.seen",
	} {
		before := sqlhook.Steps.Load()
		got := f.MustSQL(ann, sql.MailDatabase, "SELECT "+query)[0][0]
		if steps := sqlhook.Steps.Load() - before; got != int64(size) || steps > 2*size*size {
			t.Errorf("%s: got %v in %d steps", query, got, steps)
		}
	}
}
