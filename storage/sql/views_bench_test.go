package sql_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

func awaitIndex(f *storagetest.Fixture) {
	await.True(f.T, "the search index has all messages", func() bool {
		status, err := f.SearchStatus(f.T.Context())
		return err == nil && status.Waiting == 0
	})
}

// newLargeAccount returns a session of an account with some messages, from 50 senders and in threads of
// four, and with some cards and as many events. Every third message is seen.
func newLargeAccount(t testing.TB, messages, cards int) (*storagetest.Fixture, sql.SQLSession) {
	f := storagetest.NewFixture(t, func(c *storage.Config) { c.SearchSettle = time.Millisecond })
	alice := f.AddAccount("alice@example.org")
	ctx := t.Context()
	var batch []storage.NewMessage

	for i := range messages {
		raw := fmt.Sprintf("From: Writer <writer%d@example.net>\r\nTo: alice@example.org\r\n"+
			"Subject: Café number %d.\r\nMessage-ID: <%d@x>\r\n", i%50, i, i)
		if i%4 > 0 {
			raw += fmt.Sprintf("In-Reply-To: <%d@x>\r\n", i-1)
		}

		m := storage.NewMessage{Content: f.Content(fmt.Appendf(nil, "%s\r\nbody %d\r\n", raw, i)),
			Date: time.Date(2026, 1, 1, 0, i, 0, 0, time.UTC)}
		if i%3 == 0 {
			m.Flags = storage.FlagSeen
		}
		if batch = append(batch, m); len(batch) == 50 || i == messages-1 {
			f.Must(storagetest.ErrorOf(f.AppendAll(ctx, f.Inbox(alice).ID, batch, 0, 0)))
			batch = nil
		}
	}

	addObjects(f, alice, collection.Cards, cards, "BEGIN:VCARD VERSION:3.0 UID:# FN:Writer# END:VCARD ")
	addObjects(f, alice, collection.Events, cards, "BEGIN:VCALENDAR BEGIN:VEVENT UID:# "+
		"DTSTART:20270101 ATTENDEE:mailto:writer#@example.net END:VEVENT END:VCALENDAR ")
	awaitIndex(f)
	s, err := f.OpenSQL(ctx, sql.SQLUser{AccountID: alice.ID}, sql.MailDatabase, "")
	f.Must(err)
	t.Cleanup(s.Close)
	return f, s
}

// addObjects adds objects made from a template, in which # is their number and a space ends a line.
func addObjects(f *storagetest.Fixture, a storage.Account, kind collection.Kind, n int, template string) {
	ctx := f.T.Context()
	c, err := f.Collections.Create(ctx, collection.Creation{Owner: a.ID, Kind: kind, Slug: "c"})
	f.Must(err)

	var change collection.Change
	for i := range n {
		id := fmt.Sprint(i)
		change.Puts = append(change.Puts, collection.Put{Collection: c.ID, Name: id,
			Data:    []byte(strings.NewReplacer("#", id, " ", "\r\n").Replace(template)),
			Summary: collection.Summary{UID: id, Addresses: "writer" + id + "@example.net"}})
		if len(change.Puts) == 50 || i == n-1 {
			f.Must(f.Collections.Commit(ctx, change))
			change.Puts = nil
		}
	}
}

func BenchmarkViews(b *testing.B) {
	f, s := newLargeAccount(b, 20_000, 400)
	for _, bench := range []struct{ name, sql string }{
		{"point", "SELECT subject FROM message WHERE mailbox = 'INBOX' AND uid = 5000"},
		{"day", "SELECT subject FROM message WHERE received BETWEEN '2026-01-05' AND '2026-01-06'"},
		{"count", "SELECT count(*) FROM message"},
		{"sender", "SELECT subject FROM message WHERE from_address = 'writer7@example.net'"},
		{"subject", "SELECT uid FROM message WHERE subject LIKE '%number 7777.%'"},
		{"thread", "SELECT subject FROM message WHERE thread = '<7776@x>'"},
		{"threads", "SELECT * FROM thread ORDER BY messages DESC LIMIT 10"},
		{"writers", "SELECT from_address, count(*) FROM message GROUP BY 1 ORDER BY 2 DESC LIMIT 10"},
		{"search", "SELECT count(*) FROM search('number 7777')"},
		{"join", "SELECT count(*) FROM attendee a JOIN contact c ON c.address = a.address"},
	} {
		b.Run(bench.name, func(b *testing.B) {
			for b.Loop() {
				_, _, err := s.Run(b.Context(), sql.SQLStatement{SQL: bench.sql}, &sql.SQLRows{})
				f.Must(err)
			}
		})
	}
}
