package sql_test

import (
	"fmt"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// oddHeaders have From fields that are missing, alike, or written in unusual ways.
var oddHeaders = []string{
	"Subject: nobody",
	"From: WRITER1@example.net",
	"From: Other <writer1@example.net>",
	"From: a@example.net, b@example.net",
	"From: Team: a@example.net;",
	`From: "A \") (B" <a@example.net>` + "\r\n" + `Subject: \" ((x {`,
	"From: Zoë <zoë@example.net>\r\nSubject: é \" (",
	"From: \xc4\xc1 <i@x.example>\r\nContent-Type: text/plain; charset=koi8-r",
	"From: \xc4\xc1 <i@x.example>\r\nContent-Type: text/plain; charset=iso-8859-1",
}

// newSummaryFixture returns the operator's session, and an inbox of two blocks of summaries.
func newSummaryFixture(t *testing.T) (*storagetest.Fixture, sql.SQLSession, storage.Mailbox) {
	f := storagetest.NewFixture(t)
	inbox := f.Inbox(f.AddAccount("ann@example.org"))
	var batch []storage.NewMessage
	for i := range 1100 {
		header := fmt.Sprintf("From: writer%d@example.net", i%1080)
		if i < len(oddHeaders) {
			header = oddHeaders[i]
		}

		batch = append(batch, storage.NewMessage{Content: f.Content([]byte(header + "\r\n\r\nx\r\n"))})
		if len(batch) == 50 {
			f.Must(storagetest.ErrorOf(f.AppendAll(t.Context(), inbox.ID, batch, 0, 0)))
			batch = nil
		}
	}

	s, err := f.OpenSQL(t.Context(), sql.SQLUser{Operator: true}, sql.MailDatabase, "")
	f.Must(err)
	t.Cleanup(s.Close)
	return f, s, inbox
}

// withoutSummaries makes a query read copies of the views, which no summary can supply.
const withoutSummaries = `WITH message AS MATERIALIZED
	(SELECT account, uid, id, received, size, from_name, from_address, answered
		FROM main.message WHERE length(keywords) >= 0),
	recipient AS MATERIALIZED (SELECT * FROM main.recipient WHERE +kind = 'from') `

const bySender = "SELECT from_address, count(*) FROM message GROUP BY 1"

func agreeWithoutSummaries(t *testing.T, s sql.SQLSession, when string, queries ...string) {
	t.Helper()
	for _, query := range queries {
		got, _ := ask(t, s, query)
		want, _ := ask(t, s, withoutSummaries+query)
		if got != want {
			t.Errorf("%s: %s\n= %.300s (%d bytes)\nwant %.300s (%d)", when, query, got, len(got), want, len(want))
		}
	}
}

func TestSummariesFollowChanges(t *testing.T) {
	f, s, inbox := newSummaryFixture(t)
	ctx := t.Context()
	check := func(when string) {
		t.Helper()
		agreeWithoutSummaries(t, s, when, "SELECT account, uid, id, received, size FROM message", bySender,
			"SELECT uid FROM message WHERE answered AND received > '2020-01-01'")
	}
	remove := func(first, last uint32) {
		f.Must(f.RemoveItems(ctx, inbox.ID, []storage.Range{{First: first, Last: last}}))
	}
	check("at first")
	f.MustAppend(inbox, storagetest.RawMessage(1, 100), 0)
	check("after an arrival")
	f.Must(storagetest.ErrorOf(f.StoreFlags(ctx, inbox.ID, storage.FlagChange{
		UIDs: []storage.Range{{First: 7, Last: 7}}, Op: storage.FlagsAdd, Flags: storage.FlagAnswered})))
	check("after a change of flags")
	remove(500, 500)
	check("after a removal")
	remove(1050, 1050)
	f.MustAppend(inbox, storagetest.RawMessage(2, 100), 0)
	check("with the same count")
	remove(400, 1030)
	check("without the end of a block")

	f.Exec("UPDATE mailbox_message SET internal_date = 5")
	if got, _ := ask(t, s, "SELECT min(received) FROM message"); strings.HasPrefix(got, "1970") {
		t.Error("unchanged blocks were read again")
	}
	f.Reload()
	check("in a replaced state")
	f.Must(storagetest.ErrorOf(f.StandAlone(ctx)))
	f.MustAppend(inbox, storagetest.RawMessage(3, 100), 0)
	check("after a restore")

	for i := range 12 {
		f.MustAppend(inbox, fmt.Appendf(nil, "From: %s\r\n\r\n",
			strings.Repeat(fmt.Sprintf("long%d@example.net,\r\n ", i), 1000)), 0)
	}
	check("with authors that are too large")
	eve := f.AddAccount("eve@example.org")
	for _, rights := range []storage.Rights{"lr", "l"} {
		f.Must(f.SetRights(ctx, inbox.ID, eve.Address, 0, rights))
		if rows := f.MustSQL(eve, sql.MailDatabase, bySender); (len(rows) > 0) != (rights == "lr") {
			t.Errorf("the rights %s show %d senders", rights, len(rows))
		}
	}
	f.Must(f.RemoveAccount(ctx, "ann@example.org"))
	check("without the account")
}

func TestSendersNeedNoSort(t *testing.T) {
	f, s, _ := newSummaryFixture(t)
	if plan, _ := ask(t, s, "EXPLAIN QUERY PLAN "+bySender); strings.Contains(plan, "TEMP B-TREE") {
		t.Errorf("the plan sorts: %s", plan)
	}
	f.Exec("UPDATE mailbox_message SET internal_date = 5 WHERE uid BETWEEN 12 AND 600 OR uid % 10 = 0")
	agreeWithoutSummaries(t, s, "in one pass", bySender,
		bySender+" ORDER BY 1 DESC",
		bySender+" ORDER BY 1 NULLS LAST",
		"SELECT from_address FROM message ORDER BY 1 LIMIT 5 OFFSET 1",
		"SELECT DISTINCT from_address FROM message LIMIT 20",
		"SELECT min(from_address) FROM message",
		"SELECT count(DISTINCT from_address) FROM message",
		"SELECT count(*) FROM message GROUP BY from_address COLLATE NOCASE",
		"SELECT count(*) FROM message WHERE from_address > 'w' OR from_address IS NULL GROUP BY from_address",
		"SELECT count(*) FROM account RIGHT JOIN message ON from_address > address GROUP BY from_address",
		"SELECT (SELECT from_address FROM message WHERE from_address > name ORDER BY 1) FROM mailbox",
		"SELECT from_address, sum(size) FROM message WHERE uid BETWEEN 3 AND 1030 GROUP BY 1",
		"SELECT uid, from_name FROM message WHERE received > '2020-01-01'",
		"SELECT * FROM recipient WHERE kind = 'from'")

	const full = 1 << 40
	f.JoinBytes().Add(full)
	agreeWithoutSummaries(t, s, "without memory", bySender)
	if _, read := ask(t, s, bySender); read != 2200 {
		t.Errorf("%d rows were read without memory, want two passes", read)
	}
	if held := f.JoinBytes().Load() - full; held != 0 {
		t.Errorf("%d bytes are held after the statements, want 0", held)
	}
}
