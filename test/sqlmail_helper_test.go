package test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
)

// mailShop is a node whose databases send to the mail server of far.example.
type mailShop struct {
	*node
	world *world
	far   *sink
}

func newMailShop(t *testing.T) mailShop {
	w := newWorld(t)
	far := w.sink("far.example", func(s *sink) {
		s.behave = func(line string) string {
			for name, reply := range map[string]string{"<gone": "550 5.1.1 no such user",
				"<picky": "550 5.7.1 not today", "<busy": "451 4.3.0 later"} {
				if strings.HasPrefix(line, "RCPT") && strings.Contains(line, name) {
					return reply
				}
			}
			return ""
		}
	})
	w.record(`_dmarc.far.example. 60 IN TXT "v=DMARC1; p=quarantine"`)
	n := &node{t: t, data: t.TempDir(), flags: w.flags(domain), listen: map[string]string{"smtp": w.address(domain),
		"submissions": free(t), "imap": free(t), "http": free(t), "https": free(t), "sql": free(t)}}
	n.command(password, "setup", "admin@"+domain, "--password-stdin", "--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	w.publish(n, domain)
	n.awaitOutboxLevel()
	return mailShop{n, w, far}
}

func (n *node) awaitOutboxLevel() {
	n.wait("at level 10", func() bool {
		s, err := n.status()
		return err == nil && s.Level >= 10
	})
}

// mailDB is a connection to a database that has an account of the same name.
type mailDB struct {
	mailShop
	name, address string
	conn          *pgconn.PgConn
}

// create creates a database with an outbox.
func (s mailShop) create(name, dialect string) mailDB {
	s.command(password, "account", "add", name+"@"+domain, "--password-stdin")
	s.command("", "database", "create", name, "--dialect", dialect, "--owner", name+"@"+domain)
	s.command("", "database", "outbox", name, "--send-from", name+"@"+domain)
	return s.connect(name)
}

func (s mailShop) connect(name string) mailDB {
	conn, err := s.connectWhenThere(name)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close(context.Background()) })
	return mailDB{s, name, name + "@" + domain, conn}
}

// run returns the rows of the last statement, as "a|b,c|d".
func (d mailDB) run(sql string) string {
	d.t.Helper()
	results, err := d.conn.Exec(d.t.Context(), sql).ReadAll()
	if err != nil {
		d.t.Fatalf("%s: %v", sql, err)
	}
	var rows []string
	for _, row := range results[len(results)-1].Rows {
		rows = append(rows, string(bytes.Join(row, []byte("|"))))
	}
	return strings.Join(rows, ",")
}

func (d mailDB) yields(sql, want string) {
	d.t.Helper()
	await.Success(d.t, sql, func() error {
		if got := d.run(sql); got != want {
			return fmt.Errorf("got %q, want %q\n%s", got, want, d.plain("database", "mail", d.name))
		}
		return nil
	})
}

// outboxInsert returns an INSERT for a user of far.example, with more pairs of a column and its SQL.
func outboxInsert(user, subject string, pairs ...string) string {
	columns, values := "recipient, subject", fmt.Sprintf("'%s@far.example', '%s'", user, subject)
	for i := 0; i < len(pairs); i += 2 {
		columns, values = columns+", "+pairs[i], values+", "+pairs[i+1]
	}
	return "INSERT INTO mail_outbox (" + columns + ") VALUES (" + values + ");"
}

func (d mailDB) reaches(subject, state string) {
	d.t.Helper()
	d.yields("SELECT state FROM mail_outbox WHERE subject = '"+subject+"'", state)
}

func (d mailDB) sends(state, user, subject string, pairs ...string) {
	d.t.Helper()
	d.run(outboxInsert(user, subject, pairs...))
	d.reaches(subject, state)
}

// copies waits until the far server has count messages of this account with a subject, and returns one.
func (d mailDB) copies(subject string, count int) (last sunk) {
	d.t.Helper()
	await.Success(d.t, subject, func() error {
		got := 0
		for _, m := range d.far.got() {
			if strings.Contains(m.data, "\nSubject: "+subject+"\r") && strings.Contains(m.data, d.address) {
				last, got = m, got+1
			}
		}
		if got != count {
			return fmt.Errorf("%d copies, want %d\n%s", got, count, d.plain("database", "mail", d.name))
		}
		return nil
	})
	return last
}

func (d mailDB) reports(text string) {
	d.t.Helper()
	await.Success(d.t, text, func() error {
		if got := d.plain("database", "mail", d.name); !bytes.Contains(got, []byte(text)) {
			return fmt.Errorf("the status is %s", got)
		}
		return nil
	})
}

// receive sends a message to the account. rest has more fields, and the body.
func (d mailDB) receive(from, subject, rest string) {
	d.t.Helper()
	raw := fmt.Sprintf("From: Ann <ann@far.example>\nTo: %s\nSubject: %s\nDate: Sun, 22 Nov 2026 12:00:00 +0000\n"+
		"Message-ID: <%d@far.example>\n%s\n", d.address, subject, nextSeed.Add(1), strings.ReplaceAll(rest, "\r", ""))
	c, err := dialSMTP(d.at("smtp"))
	if err == nil {
		defer c.close()
		_, err = c.post(from, []byte(strings.ReplaceAll(raw, "\n", "\r\n")), [2]string{}, d.address)
	}
	if err != nil {
		d.t.Fatal(err)
	}
}

// trigger creates a row trigger in the database's dialect, and returns a function that drops it.
func (d mailDB) trigger(name, event, table, when, action string) (drop func()) {
	head := fmt.Sprintf("CREATE TRIGGER %s AFTER %s ON %s FOR EACH ROW WHEN (%s) ", name, event, table, when)
	if !strings.HasSuffix(d.name, "postgresql") {
		d.run(head + "BEGIN " + action + " END")
		return func() { d.run("DROP TRIGGER " + name) }
	}
	d.run("CREATE FUNCTION " + name + "() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + action + " RETURN NULL; END $$;" +
		head + "EXECUTE FUNCTION " + name + "()")
	return func() { d.run("DROP TRIGGER " + name + " ON " + table) }
}

func (s mailShop) has(text string, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.t.Errorf("%q is missing from\n%s", part, text)
		}
	}
}
