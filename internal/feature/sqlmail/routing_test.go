package sqlmail

import (
	"context"
	"fmt"
	"log/slog"
	netsmtp "net/smtp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/pipenet"
	"trivet/smtp"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

const help = "help@example.org"

// junkFor is a spam filter for which all mail is junk for some accounts. 0 stands for remote recipients.
type junkFor []int64

func (accounts junkFor) Judge(_ context.Context, m *spam.Message) (all []spam.Verdict) {
	for _, to := range m.Recipients {
		v := spam.Verdict{Recipient: to, Action: spam.Accept}
		if slices.Contains(accounts, to.Account) {
			v.Action = spam.Junk
		}
		all = append(all, v)
	}
	return all
}

// accept takes a message by SMTP, and returns the recipients that were not refused. It is junk for some
// accounts.
func (f *shop) accept(text string, to []string, junk ...int64) (accepted []string) {
	f.T.Helper()
	server := smtp.New(smtp.Config{Hostname: "mail.example.org", Store: f.Store, Clock: f.Clock.Now, Judge: junkFor(junk),
		Logger: slog.New(slog.DiscardHandler), SRSKey: func(context.Context) ([]byte, error) { return []byte("key"), nil }})
	listener := pipenet.Listen()
	go server.Serve(listener)
	defer server.Shutdown(f.T.Context())
	conn, err := listener.Dial()
	f.Must(err)
	defer conn.Close()
	client, err := netsmtp.NewClient(conn, "mail.example.org")
	f.Must(err)
	f.Must(client.Mail("lena@far.test"))
	for _, address := range to {
		if client.Rcpt(address) == nil {
			accepted = append(accepted, address)
		}
	}
	if accepted == nil {
		return nil
	}
	data, err := client.Data()
	f.Must(err)
	fmt.Fprintf(data, "Message-ID: <%s@far.test>\n%s", newTrace(), text)
	f.Must(data.Close())
	return accepted
}

func (f *shop) write(to, subject string, junk ...int64) {
	f.accept("Subject: "+subject+"\n\n", []string{to}, junk...)
}

func (f *shop) alias(address string, targets ...string) {
	f.T.Helper()
	f.Must(storagetest.ErrorOf(f.CreateAlias(f.T.Context(), address, targets)))
}

func (f *shop) script(account int64, source string) {
	f.Must(f.Sieve.Put(f.T.Context(), account, "main",
		`require ["copy", "envelope", "fileinto", "mailbox", "subaddress", "variables"];`+source))
	f.Must(f.Sieve.Activate(f.T.Context(), account, "main"))
}

// moveAll moves an account's messages along some folders.
func (f *shop) moveAll(account int64, folders ...string) {
	id := func(name string) int64 {
		return f.Count(fmt.Sprintf("SELECT id FROM mailbox WHERE account_id = %d AND name = '%s'", account, name))
	}
	for i, to := range folders[1:] {
		f.Must(storagetest.ErrorOf(f.Move(f.T.Context(), id(folders[i]), []storage.Range{{First: 1, Last: 1 << 30}}, id(to))))
	}
}

func (f *shop) wantRows(want string) {
	f.T.Helper()
	f.run("receive")
	f.wantColumn(subjects, want)
}

func newHelpDesk(t *testing.T) *shop {
	f := newShop(t, "sqlite")
	f.alias(help, f.ann.Address, f.chief.Address)
	f.connect(Receive, help)
	return f
}

func TestRescuedJunkGetsOneRow(t *testing.T) {
	f := newHelpDesk(t)
	f.write(help, "order", f.ann.ID, f.chief.ID)
	f.write(f.ann.Address, "private", f.ann.ID)
	f.moveAll(f.ann.ID, "Junk", "Trash")
	f.wantRows("")
	f.moveAll(f.ann.ID, "Trash", "INBOX", "Junk", "Archive")
	f.wantRows("order")

	f.Clock.Advance(2 * state.Retention)
	f.script(f.ann.ID, `fileinto "INBOX";`)
	f.write(help, "wanted", f.ann.ID, f.chief.ID)
	f.wantRows("order wanted")
	f.moveAll(f.chief.ID, "Junk", "INBOX")
	f.wantRows("order wanted")
	if n := f.Count("SELECT count(*) + (SELECT count(*) FROM sqlmail_expected) FROM sqlmail_arrived"); n != 1 {
		t.Errorf("%d records, want only that of the recent message", n)
	}
}

func TestRowWaitsWithItsCopy(t *testing.T) {
	f := newHelpDesk(t)
	f.Exec("UPDATE account SET quota_bytes = 10 WHERE id <> ?", f.cy.ID)
	f.accept("Subject: late\n\n", []string{"help+1@example.org", f.cy.Address})
	f.wantRows("")
	f.Exec("UPDATE account SET quota_bytes = 0")
	waiting := f.Queued(storage.QueueFilter{})[0].Message
	for i, a := range []storage.Account{f.chief, f.ann} {
		f.Must(storagetest.ErrorOf(f.Deliver(t.Context(), storage.Delivery{Transaction: [32]byte{byte(i)}, Recipients: []int64{a.ID},
			Content: f.Content(f.Body(waiting.MessageID)), Trail: &storage.Trail{ID: waiting.TraceID, Via: queue.ViaQueue}})))
		f.wantRows("late")
	}
}

func TestInboxThatCannotReceiveSaysSo(t *testing.T) {
	f := newHelpDesk(t)
	f.Must(f.RemoveAlias(t.Context(), help))
	f.wantTrouble(true)
	f.alias(help, f.chief.Address)
	f.wantTrouble(false)
	f.write(help, "followed")

	f.Must(f.RemoveAlias(t.Context(), help))
	f.AddAccount(help) // somebody else
	f.Must(f.SetForward(t.Context(), storage.Forward{Address: help, Keep: true, Targets: []string{f.cy.Address}}))
	f.write(help, "private")
	f.wantTrouble(true)
	f.wantRows("followed")
}

func TestSharedInboxOutlivesAMember(t *testing.T) {
	f := newShop(t, "sqlite")
	f.alias(help, f.cy.Address)
	f.connect(Receive, help)
	f.write(help, "before")
	f.Must(f.RemoveAlias(t.Context(), help))
	f.Must(f.CreateGroup(t.Context(), storage.Group{Address: "team@example.org", Owner: f.ann.Address,
		Members: []string{f.chief.Address}}))
	f.alias(help, "team@example.org")
	f.Must(f.RemoveAccount(t.Context(), f.cy.Address))
	f.write(help, "after")
	f.wantTrouble(false)
	f.wantRows("before after")
	f.undoRemoval(f.cy)
	f.write(help, "undone")
	f.wantRows("before after undone")
	f.Sound()
}

func TestForwardedJunkGetsNoRow(t *testing.T) {
	f := newShop(t, "sqlite")
	f.connect(Receive, f.orders.Address)
	f.Must(f.SetForward(t.Context(), storage.Forward{Address: f.orders.Address, Targets: []string{"dee@far.test"}}))
	f.write(f.orders.Address, "spam", 0)
	f.write(f.orders.Address, "order")
	f.wantRows("order")
}

func TestPersonalInboxEndsWithMembership(t *testing.T) {
	f := newShop(t, "sqlite")
	f.alias(help, f.ann.Address, f.chief.Address)
	f.Must(f.service.Connect(t.Context(), f.ann, "shop", Receive, []string{help}))
	f.write("help+1@example.org", "shared")
	f.Must(f.RemoveAlias(t.Context(), help))
	f.alias(help, f.chief.Address)
	f.write(help, "private")
	f.wantTrouble(true)
	f.wantRows("shared")
}

func TestInboxAtLevel11(t *testing.T) {
	f := newHelpDesk(t)
	f.SetLevel(11)

	for subject, junk := range map[string]bool{"order": false, "spam": true} { // as nodes proposed it then: without a route
		c := f.Content([]byte("Subject: " + subject + "\r\n\r\n"))
		f.Must(storagetest.ErrorOf(f.Deliver(t.Context(), storage.Delivery{Transaction: c.Hash(), Content: c, Received: f.Clock.Now(),
			Recipients: []int64{f.ann.ID, f.chief.ID},
			Verdicts:   []storage.SpamVerdict{{Account: f.ann.ID, Junk: junk}, {Account: f.chief.ID, Junk: junk}},
			Trail:      &storage.Trail{Sender: "lena@far.test", Remote: "192.0.2.1", To: []string{help}}})))
	}

	f.wantRows("order")
	if n := f.Count("SELECT count(*) + (SELECT count(*) FROM sqlmail_expected) FROM sqlmail_arrived"); n != 0 {
		t.Errorf("%d rows in tables of a later level", n)
	}
}

func TestUnmarkedRobotIsHeld(t *testing.T) {
	for name, test := range map[string]struct {
		header string
		pause  time.Duration
		count  int
		held   string
	}{
		"plain":          {"From: robot@far.test\nSubject: %d", 0, maxHourly + 1, "1"},
		"slow":           {"From: robot@far.test\nSubject: %d", 10 * time.Minute, maxDaily + 1, "1"},
		"varies From":    {"From: robot+%d@far.test", 0, maxHourly + 1, "1"},
		"varies ReplyTo": {"From: robot@far.test\nReply-To: t%d@tickets.test", 0, maxHourly + 1, "1"},
		"contact form":   {"From: form@far.test\nReply-To: me@customer%d.test", 0, maxHourly + 1, "0"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHelpDesk(t)
			f.sql(`CREATE TRIGGER answer AFTER INSERT ON mail_inbox BEGIN
				INSERT INTO mail_outbox (recipient, subject, text) VALUES (new.reply_to, 'Thanks', 'Noted'); END`)
			for i := range test.count {
				f.accept(fmt.Sprintf(test.header+"\n\n", i), []string{help})
				f.run("receive")
				f.Clock.Advance(test.pause)
			}
			f.accept("From: customer@far.test\n\n", []string{help})
			f.run("receive")
			f.wantColumn("SELECT count(*) FROM mail_outbox WHERE state = 'held'", test.held)
		})
	}
}

func TestLargePartsAreLeftOut(t *testing.T) {
	need.FullRun(t)
	large := strings.Repeat(strings.Repeat("x", 899)+"\n", 34<<20/900)
	for dialect, test := range map[string]struct{ fields, want string }{
		"postgresql": {"Content-Type: video/mp4; name=large\n", "large:0:yes small:3:no"},
		"sqlite":     {"", "small:3:no :0:yes"},
	} {
		f := newShop(t, dialect)
		f.connect(Receive, f.orders.Address)
		f.accept("Subject: film\nContent-Type: multipart/mixed; boundary=b\n\n--b\n"+test.fields+"\n"+large+
			"--b\nContent-Type: text/csv; name=small\n\n1,2\n--b--\n", []string{f.orders.Address})
		f.wantRows("film")
		f.wantColumn(`SELECT filename || ':' || length(content) || CASE WHEN omitted THEN ':yes' ELSE ':no' END
			FROM mail_inbox_attachment ORDER BY number`, test.want)
	}
}

func TestEarlierInboxKeepsItsColumns(t *testing.T) {
	need.FullRun(t)
	f := newShop(t, "postgresql")
	f.sql(`CREATE TABLE mail_inbox_attachment (inbox_id bigint, number integer, filename text, content_type text,
		content_id text, content bytea NOT NULL); CREATE TABLE archive (LIKE mail_inbox_attachment)`)
	f.connect(Receive, f.orders.Address)

	large := strings.Repeat(strings.Repeat("x", 899)+"\n", 34<<20/900)
	f.accept("Subject: film\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: video/mp4; name=large\n\n"+large+
		"--b\nContent-Type: text/csv; name=small\n\n1,2\n--b--\n", []string{f.orders.Address})
	f.wantRows("film")

	f.sql("INSERT INTO archive SELECT * FROM mail_inbox_attachment")
	f.wantColumn("SELECT content_type FROM archive ORDER BY number", "video/mp4; omitted=true text/csv")
}
