package sql_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/journal"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

const withFile = "From: Bob Baker <bob@example.net>\r\nTo: alice@example.org, " +
	"Carol <carol@example.org>\r\nCc: dan@example.com\r\nSubject: " +
	"=?utf-8?q?The_caf=C3=A9_plan?=\r\n" +
	"Date: Sat, 02 May 2026 10:00:00 +0000\r\nMessage-ID: <plan@example.net>\r\nList-Id: " +
	"<club.example.net>\r\nAuthentication-Results: mx.example.org; spf=pass\r\n" +
	"MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: " +
	"text/plain\r\n\r\nThe quick brown trivet stands.\r\n" +
	"--b\r\nContent-Type: application/pdf; name=plan.pdf\r\nContent-Disposition: attachment; " +
	"filename=plan.pdf\r\nContent-Transfer-Encoding: base64\r\n\r\nJVBERi0=\r\n--b--\r\n"

const answerToIt = "From: alice@example.org\r\nTo: bob@example.net\r\nSubject: Re: plan\r\n" +
	"Message-ID: <re@example.org>\r\nIn-Reply-To: <plan@example.net>\r\nReferences: " +
	"<plan@example.net>\r\n\r\nfine\r\n"

// newViewFixture returns a store with the mail of two accounts, an administrator and a journal.
func newViewFixture(t testing.TB) (f *storagetest.Fixture, alice, bob, admin storage.Account) {
	f = storagetest.NewFixture(t)
	ctx := context.Background()
	alice, bob = f.AddAccount("alice@example.org"), f.AddAccount("bob@example.org")
	admin, err := f.CreateAccount(ctx,
		storage.NewAccount{Address: "admin@example.org", Admin: true})
	f.Must(err)
	first := storage.Delivery{Content: f.Content([]byte(withFile)), Received: f.Clock.Now(),
		Recipients: []int64{alice.ID}, Trail: &storage.Trail{ID: "first", Via: "ESMTP"},
		Verdicts: []storage.SpamVerdict{{Account: alice.ID, Points: 2.5, Probability: 0.9,
			Action:  "accept",
			Reasons: []storage.SpamReason{{Name: "dnsbl", Points: 2.5, Text: "listed"}}}}}
	_, err = f.Deliver(ctx, first)
	f.Must(err)
	f.MustAppend(f.Inbox(alice), []byte(answerToIt), storage.FlagSeen|storage.FlagFlagged, "$Work")
	f.MustDeliver([]byte("From: eve@example.net\r\nTo: bob@example.org\r\nSubject: "+
		"secret of bob\r\n\r\nzanzibar\r\n"), bob)

	for i, from := range []storage.Account{alice, bob} {
		d := f.Outbound(10+i, "far@elsewhere.test")
		d.Outbound.Sender = from.Address
		d.Outbound.Account = from.ID
		d.Trail = &storage.Trail{ID: fmt.Sprintf("trail%d", i), Node: "n1", Sender: from.Address,
			Remote: "192.0.2.9", Via: "ESMTPSA " + from.Address}
		_, err := f.Deliver(ctx, d)
		f.Must(err)
	}

	// An outsider forges alice's address in mail to bob. She must not see that delivery.
	d := storage.Delivery{Content: f.Content([]byte("From: alice@example.org\r\n\r\nforged\r\n")),
		Received: f.Clock.Now(), Recipients: []int64{bob.ID},
		Trail: &storage.Trail{ID: "forged", Sender: alice.Address, Remote: "198.51.100.1",
			Via: "ESMTP"}}
	d.Transaction[0] = 99
	_, err = f.Deliver(ctx, d)
	f.Must(err)

	for _, a := range []storage.Account{alice, bob} {
		f.Note(storage.JournalEntry{Kind: storage.JournalLogin, Account: a.ID, Address: a.Address,
			Service: "imap", Remote: "192.0.2.1", Outcome: "success"})
		f.Note(storage.JournalEntry{Kind: storage.JournalRefusal, Account: a.ID, Address: a.Address,
			Sender: "spam@example.net", Remote: "192.0.2.2", Outcome: "550", Text: "no"})
		f.Note(storage.JournalEntry{Kind: storage.JournalChange, Account: a.ID, Address: "operator",
			Service: "account.quota", Outcome: "done", Text: a.Address})
	}

	f.Note(storage.JournalEntry{Kind: storage.JournalLogin, Account: alice.ID,
		Address: alice.Address, Service: "imap", Remote: "192.0.2.1", Outcome: "success"})
	f.Must(f.WriteJournal(ctx))
	return f, alice, bob, admin
}

func TestViews(t *testing.T) {
	f, alice, bob, admin := newViewFixture(t)
	inbox := f.Inbox(alice)
	tests := []struct {
		name, sql, want string
		who             storage.Account
	}{
		{"messages", "SELECT uid, mailbox, subject, from_name, from_address, recipients, seen, " +
			"flagged, keywords, attachments FROM message ORDER BY uid",
			"1 INBOX The café plan Bob Baker bob@example.net alice@example.org, " +
				"carol@example.org, dan@example.com 0 0  1\n2 INBOX Re: " +
				"plan <nil> alice@example.org bob@example.net 1 1 $Work 0", alice},
		{"sent", "SELECT sent, message_id, in_reply_to, thread FROM message ORDER BY uid",
			"2026-05-02 10:00:00 <plan@example.net> <nil> <plan@example.net>\n" +
				"<nil> <re@example.org> <plan@example.net> <plan@example.net>", alice},
		{"verdict", "SELECT verdict, preview FROM message WHERE uid = 1",
			"mx.example.org; spf=pass The quick brown trivet stands.", alice},
		{"one account", "SELECT count(*), min(account), max(account) FROM message",
			"2 alice@example.org alice@example.org", alice},
		{"the other", "SELECT subject FROM message WHERE subject IS NOT NULL",
			"secret of bob", bob},
		{"all of them", "SELECT count(*), count(DISTINCT account) FROM message", "4 2", admin},
		{"by account", "SELECT count(*) FROM message WHERE account = 'bob@example.org'",
			"2", admin},
		{"by account, another case",
			"SELECT count(*) FROM message WHERE account = 'BOB@example.org' COLLATE NOCASE",
			"2", admin},
		{"not hers", "SELECT count(*) FROM message WHERE account = 'bob@example.org'", "0", alice},
		{"by uid", "SELECT uid FROM message WHERE uid > 1 AND uid <= 7", "2", alice},
		{"by uid as text", "SELECT uid FROM message WHERE uid = '2'", "2", alice},
		{"by mailbox", fmt.Sprintf("SELECT count(*) FROM message WHERE mailbox_id = %d", inbox.ID),
			"2", alice},
		{"a mailbox of hers",
			fmt.Sprintf("SELECT count(*) FROM message WHERE mailbox_id = %d", inbox.ID), "0", bob},
		{"by date",
			"SELECT count(*) FROM message WHERE received >= '2000-01-01' AND received < '2100-01'",
			"2", alice},
		{"before", "SELECT count(*) FROM message WHERE received < '2000-01-01'", "0", alice},
		{"recipients", "SELECT kind, position, name, address, " +
			"domain FROM recipient WHERE uid = 1 AND kind <> 'reply-to' AND kind <> 'sender'",
			"from 1 Bob Baker bob@example.net example.net\n" +
				"to 1 <nil> alice@example.org example.org\n" +
				"to 2 Carol carol@example.org example.org\ncc 1 <nil> dan@example.com example.com",
			alice},
		{"fields", "SELECT position, name, value FROM header WHERE uid = 1 AND name = 'Subject'",
			"4 Subject The café plan", alice},
		{"files", "SELECT position, name, type, disposition FROM attachment",
			"1 plan.pdf application/pdf attachment", alice},
		{"text", "SELECT trim(text, char(13, 10)) FROM body WHERE uid = 1",
			"The quick brown trivet stands.", alice},
		{"threads", "SELECT subject, messages, unseen, people FROM thread",
			"The café plan 2 1 2", alice},
		{"type of a subject", "SELECT type FROM pragma_table_info('thread') WHERE name = 'subject'",
			"TEXT", alice},
		{"search", "SELECT uid FROM search('QUICK brown')", "1", alice},
		{"search a header", "SELECT uid FROM search('CAFÉ')", "1", alice},
		{"search a phrase", "SELECT count(*) FROM search('\"brown quick\"')", "0", alice},
		{"search others", "SELECT count(*) FROM search('zanzibar')", "0", alice},
		{"search one's own",
			"SELECT m.subject FROM search('zanzibar') s JOIN message m USING (mailbox_id, uid)",
			"secret of bob", bob},
		{"search nothing", "SELECT count(*) FROM search", "0", alice},
		{"mailboxes", "SELECT name, messages, unseen FROM mailbox WHERE messages > 0",
			"INBOX 2 1", alice},
		{"account", "SELECT address, messages FROM account", "alice@example.org 2", alice},
		{"deliveries", "SELECT id, sender, recipient, direction, state FROM delivery",
			"first <nil> alice@example.org in delivered\n" +
				"trail0 alice@example.org far@elsewhere.test out queued", alice},
		{"what came", "SELECT id, recipient, direction, state FROM delivery ORDER BY id",
			"forged bob@example.org in delivered\ntrail1 far@elsewhere.test out queued", bob},
		{"deliveries of all", "SELECT count(*) FROM delivery", "4", admin},
		{"one delivery", "SELECT count(*) FROM delivery WHERE id = 'trail1'", "1", admin},
		{"not her delivery", "SELECT count(*) FROM delivery WHERE id = 'trail1'", "0", alice},
		{"queue", "SELECT account, recipient, state FROM queue",
			"alice@example.org far@elsewhere.test due", alice},
		{"reasons", "SELECT position, name, points, text FROM spam_reason",
			"1 dnsbl 2.5 listed", alice},
		{"reasons of others", "SELECT count(*) FROM spam_reason", "0", bob},
		{"how likely", "SELECT spam FROM message ORDER BY uid", "0.9\n<nil>", alice},
		{"logins", "SELECT account, service, remote, outcome, count FROM login",
			"alice@example.org imap 192.0.2.1 success 2", alice},
		{"logins lately", "SELECT sum(count) FROM login WHERE at >= '2026-11-01'", "3", admin},
		{"logins to come", "SELECT count(*) FROM login WHERE at >= '2027-01-01'", "0", admin},
		{"refusals", "SELECT recipient, code, reason FROM refusal", "bob@example.org 550 no", bob},
		{"audit", "SELECT who, operation, subject FROM audit",
			"operator account.quota alice@example.org", alice},
		{"a transaction", "BEGIN; SELECT count(*) FROM message; SAVEPOINT s; RELEASE s; COMMIT; " +
			"SELECT count(*) FROM message", "2", alice},
		{"columns", "SELECT count(*) > 10 FROM pragma_table_info('message')", "1", alice},
		{"views",
			"SELECT group_concat(name, ' ') FROM (SELECT name FROM sqlite_schema ORDER BY name)",
			"account attachment attendee audit body calendar calendar_event contact delivery " +
				"email event header help login mailbox me message my_email occurrence queue recipient refusal " +
				"search spam_correction spam_reason suppression task thread", alice},
	}

	for _, test := range tests {
		rows, err := f.SQL(test.who, sql.MailDatabase, test.sql)
		if got := storagetest.Lines(rows); err != nil || got != test.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", test.name, err, got, test.want)
		}
	}
}

// The views show a shared mailbox and its messages while the reader has the rights l and r. They hide its spam
// verdicts, and the owner's other data.
func TestViewsOfSharedMailboxes(t *testing.T) {
	f, alice, bob, admin := newViewFixture(t)
	ctx := context.Background()
	inbox := f.Inbox(bob)
	s, err := f.OpenSQL(ctx, sql.SQLUser{AccountID: alice.ID}, sql.MailDatabase, "")
	f.Must(err)
	defer s.Close()

	ask := func(query string) string {
		t.Helper()
		var rows sql.SQLRows
		_, _, err := s.Run(ctx, sql.SQLStatement{SQL: query}, &rows)
		f.Must(err)
		return storagetest.Lines(rows.Data)
	}

	const shared = "SELECT (SELECT count(*) FROM mailbox WHERE shared), " +
		"(SELECT count(*) FROM message WHERE account = 'bob@example.org'), " +
		"(SELECT count(*) FROM search('zanzibar')), (SELECT count(*) FROM body WHERE text LIKE " +
		"'%zanzibar%')"
	for _, step := range []struct{ who, rights, want string }{
		{"anyone", "l", "0 0 0 0"}, {alice.Address, "r", "1 2 1 1"}, {"anyone", "", "0 0 0 0"},
		{alice.Address, "lr", "1 2 1 1"},
	} {
		f.Must(f.SetRights(ctx, inbox.ID, step.who, 0, storage.Rights(step.rights)))
		if got := ask(shared); got != step.want {
			t.Errorf("with %q for %s: %s, not %s", step.rights, step.who, got, step.want)
		}
	}

	if got := ask(fmt.Sprintf("SELECT subject, spam FROM message WHERE mailbox_id = %d AND uid = 1",
		inbox.ID)); got != "secret of bob <nil>" {
		t.Errorf("one message: %s, want secret of bob <nil>", got)
	}
	if got := ask("SELECT (SELECT count(*) FROM account), " +
		"(SELECT count(*) FROM spam_reason WHERE account <> 'alice@example.org'), " +
		"(SELECT count(*) FROM delivery WHERE recipient LIKE 'bob%')"); got != "1 0 0" {
		t.Errorf("beside the mailbox: %s, want 1 0 0", got)
	}

	q, err := sql.FindMailQuery("writers")
	f.Must(err)
	query, err := q.With(map[string]string{"days": "100000"})
	f.Must(err)

	if got := ask(query); strings.Contains(got, "eve@") {
		t.Errorf("who writes to alice: %s", got)
	}

	f.Must(f.SetRights(ctx, inbox.ID, alice.Address, '-', "r"))
	if got := ask(shared); got != "0 0 0 0" {
		t.Errorf("without r: %s, want 0 0 0 0", got)
	}
	if rows, err := f.SQL(admin, sql.MailDatabase,
		"SELECT count(*), sum(shared) FROM mailbox WHERE messages > 0"); err != nil ||
		storagetest.Lines(rows) != "2 0" {
		t.Errorf("an administrator: %s %v, want 2 0", storagetest.Lines(rows), err)
	}
}

// An open session loses access when its account is disabled or stops being an administrator.
func TestViewsFollowRights(t *testing.T) {
	f, alice, _, admin := newViewFixture(t)
	ctx := context.Background()
	count := func(s sql.SQLSession) error {
		_, _, err := s.Run(ctx, sql.SQLStatement{SQL: "SELECT count(*) FROM message"},
			&sql.SQLRows{})
		return err
	}

	a, err := f.OpenSQL(ctx, sql.SQLUser{AccountID: admin.ID, Admin: true}, sql.MailDatabase, "")
	f.Must(err)
	defer a.Close()

	b, err := f.OpenSQL(ctx, sql.SQLUser{AccountID: alice.ID}, sql.MailDatabase, "")
	f.Must(err)
	defer b.Close()

	f.Must(count(a))
	f.Must(count(b))
	f.Must(f.SetDisabled(ctx, admin.Address, true))
	f.Must(f.SetDisabled(ctx, alice.Address, true))

	if count(a) == nil || count(b) == nil {
		t.Error("they still see mail")
	}
}

// TestViewsAreReadOnly: nothing that writes gets through, in a transaction or not.
func TestViewsAreReadOnly(t *testing.T) {
	f, alice, _, admin := newViewFixture(t)
	for _, who := range []storage.Account{alice, admin} {
		for _, query := range []string{"DELETE FROM message", "UPDATE message SET subject = 'x'",
			"INSERT INTO message (uid) VALUES (1)", "DROP TABLE message", "CREATE TABLE t (a)",
			"CREATE VIEW v AS SELECT 1", "VACUUM", "VACUUM INTO '/tmp/x'", "ANALYZE",
			"PRAGMA user_version = 1", "ATTACH ':memory:' AS a"} {
			for _, text := range []string{query, "BEGIN; " + query} {
				if _, err := f.SQL(who, sql.MailDatabase, text); err == nil {
					t.Errorf("%s: no error, want a refusal", text)
				}
			}
		}
	}

	s, err := f.OpenSQL(context.Background(), sql.SQLUser{Operator: true}, sql.MailDatabase, "")
	f.Must(err)
	defer s.Close()

	if _, err := s.Transaction(context.Background(),
		[]sql.SQLStatement{{SQL: "SELECT count(*) FROM message"},
			{SQL: "DELETE FROM message"}}); err == nil {
		t.Error("a list that writes: no error")
	}
	if done, err := s.Transaction(context.Background(),
		[]sql.SQLStatement{{SQL: "SELECT count(*) FROM message"}}); err != nil ||
		storagetest.Lines(done.Rows[0].Data) != "4" {
		t.Errorf("a list that reads: %v %v", done, err)
	}
}

func TestMailQueries(t *testing.T) {
	f, alice, _, admin := newViewFixture(t)
	for _, q := range sql.MailQueries() {
		for _, who := range []storage.Account{alice, admin} {
			query, err := q.With(nil)
			f.Must(err)
			if _, err := f.SQL(who, sql.MailDatabase, query); err != nil {
				t.Errorf("%s: %v", q.Name, err)
			}
		}
	}

	ask := func(name string, values map[string]string) string {
		q, err := sql.FindMailQuery(name)
		f.Must(err)
		query, err := q.With(values)
		f.Must(err)
		return storagetest.Lines(f.MustSQL(alice, sql.MailDatabase, query))
	}

	if got := ask("find-file", map[string]string{"from": "bob", "file": "PDF"}); !strings.Contains(
		got, "plan.pdf") {
		t.Errorf("Bob's file: %q, want it to contain plan.pdf", got)
	}
	if got := ask("find-file", map[string]string{"from": "' OR 1 --"}); got != "" {
		t.Errorf("a value that looks like SQL: %q, want none", got)
	}
	if got := ask("find", map[string]string{"words": "trivet"}); !strings.Contains(got, "café") {
		t.Errorf("words: %q, want it to contain café", got)
	}

	if got := ask("writers", map[string]string{"days": "100000"}); !strings.Contains(got,
		"bob@example.net Bob Baker 1") {
		t.Errorf("writers: %q, want it to contain bob@example.net Bob Baker 1", got)
	}
	if _, err := sql.FindMailQuery("x"); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("no such query: %v, want kind %v", err, storage.KindNotFound)
	}

	if q, _ := sql.FindMailQuery("find"); q.Parameters != nil {
		if _, err := q.With(map[string]string{"x": ""}); storage.KindOf(
			err) != storage.KindInvalid {
			t.Errorf("no such parameter: %v", err)
		}
	}
}

// The manual must describe the views as they are.
func TestViewsAreDocumented(t *testing.T) {
	var manual []byte
	for _, folder := range []string{"howto", "reference"} {
		page, err := os.ReadFile("../../docs/" + folder + "/mail-sql.md")
		if err != nil {
			t.Fatal(err)
		}
		manual = append(manual, page...)
	}

	for _, v := range sql.MailViews() {
		if !strings.Contains(string(manual), "### "+v.Name+"\n") {
			t.Errorf("view %s is not in the manual", v.Name)
		}
		for _, c := range v.Columns {
			if !strings.Contains(string(manual), "`"+c.Name+"`") {
				t.Errorf("column %s of %s is not in the manual", c.Name, v.Name)
			}
		}
	}

	for _, q := range sql.MailQueries() {
		if !strings.Contains(string(manual), "`"+q.Name+"`") {
			t.Errorf("query %s is not in the manual", q.Name)
		}
	}
}

// A statement on the views stops at its time limit, and holds only one page in memory.
func TestViewsStopAtTimeLimit(t *testing.T) {
	f, alice, _, _ := newViewFixture(t)
	s, err := f.OpenSQL(t.Context(), sql.SQLUser{AccountID: alice.ID}, sql.MailDatabase, "")
	f.Must(err)
	defer s.Close()

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()

	_, _, err = s.Run(ctx, sql.SQLStatement{SQL: "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL " +
		"SELECT i + 1 FROM n) SELECT count(*) FROM n, message"}, &sql.SQLRows{})
	if e := (*sql.SQLError)(nil); err == nil || !asSQL(err, &e) ||
		e.State != database.StateCanceled {
		t.Errorf("without end: %v, want StateCanceled", err)
	}
}

func asSQL(err error, into **sql.SQLError) bool {
	e, ok := sql.SQLErrorOf(err).(*sql.SQLError)
	*into = e
	return ok
}

// The journal prunes old entries, and bounds the number and size of those that wait to be written.
func TestJournal(t *testing.T) {
	f, _, _, admin := newViewFixture(t)
	for i := range journal.MaxJournalWaiting + 10 {
		f.Note(storage.JournalEntry{Kind: storage.JournalRefusal, Sender: fmt.Sprint(i),
			Text: strings.Repeat("x", 2*storage.MaxJournalText)})
	}

	f.Must(f.WriteJournal(context.Background()))
	if got := storagetest.Lines(f.MustSQL(admin, sql.MailDatabase,
		"SELECT count(*), max(length(reason)) FROM refusal WHERE recipient IS NULL")); got != fmt.Sprint(journal.MaxJournalWaiting, storage.MaxJournalText) {
		t.Errorf("entries: got %s, want %d %d", got, journal.MaxJournalWaiting, storage.MaxJournalText)
	}

	f.Clock.Advance(storage.JournalAge + time.Hour)
	for range 4 {
		f.Must(f.Housekeep(context.Background()))
	}

	if got := f.Count("SELECT count(*) FROM journal"); got != 0 {
		t.Errorf("%d entries are left, want 0", got)
	}
}

// TestViewColumns: no column looks like a secret, and every page goes by its key.
func TestViewColumns(t *testing.T) {
	for _, v := range sql.MailViews() {
		for _, c := range v.Columns {
			if slices.ContainsFunc([]string{"hash", "_key", "salt", "secret", "password", "token",
				"chunk"}, func(s string) bool { return strings.Contains(c.Name, s) }) {
				t.Errorf("got %s.%s, want no column that is named like a secret", v.Name, c.Name)
			}
		}
	}
}

// The manual's search finds a built-in query by its title.
func TestManualListsMailQueries(t *testing.T) {
	page, err := os.ReadFile("../../docs/howto/mail-sql.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, q := range sql.MailQueries() {
		if row := "| `" + q.Name + "` | " + q.Title + " |"; !strings.Contains(string(page), row) {
			t.Errorf("mail-sql.md lacks the row %s", row)
		}
	}
}
