package harness

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
)

// MailShop is a node whose databases send to the mail server of far.example.
type MailShop struct {
	*Node
	World *World
	Far   *Sink
}

func NewMailShop(t *testing.T) MailShop {
	w := NewWorld(t)
	far := w.Sink("far.example", func(s *Sink) {
		s.Behave = func(line string) string {
			for name, reply := range map[string]string{"<gone": "550 5.1.1 no such user",
				"<picky": "550 5.7.1 not today", "<busy": "451 4.3.0 later",
				"<relayed":       "550 5.1.0 Sender address rejected: User unknown at this relay",
				"<flooded":       "550 5.2.1 This user gets mail at too high a rate just now",
				"<vague":         "550 Mailbox unavailable: sending failed, try again later",
				"<office":        "550 5.4.1 Recipient address rejected: Access denied",
				"FROM:<stranger": "550 5.1.1 not known here", "FROM:<exact+": "553 5.7.1 not owned by this login"} {
				if strings.HasPrefix(line, "RCPT TO:"+name) || strings.HasPrefix(line, "MAIL "+name) {
					return reply
				}
			}
			return ""
		}
	})
	w.Record(`_dmarc.far.example. 60 IN TXT "v=DMARC1; p=quarantine"`)
	n := &Node{T: t, Data: t.TempDir(), Flags: w.Flags(Domain), Listen: map[string]string{"smtp": w.Address(Domain),
		"submissions": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t), "https": freeport.Addr(t), "sql": freeport.Addr(t)}}
	n.Command(Password, "setup", "admin@"+Domain, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	w.Publish(n, Domain)
	return MailShop{n, w, far}
}

// MailDB is a connection to a database that has an account of the same name.
type MailDB struct {
	MailShop
	Name, Address string
	Conn          *pgconn.PgConn
}

// Create creates a database with an outbox.
func (s MailShop) Create(name, dialect string) MailDB {
	s.Command(Password, "account", "add", name+"@"+Domain, "--password-stdin")
	s.Command("", "database", "add", name, "--dialect", dialect, "--owner", name+"@"+Domain)
	s.Command("", "database", "outbox", name, "--send-from", name+"@"+Domain)
	return s.Connect(name)
}

func (s MailShop) Connect(name string) MailDB {
	conn, err := s.ConnectWhenThere(name)
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() { conn.Close(context.Background()) })
	return MailDB{s, name, name + "@" + Domain, conn}
}

// Run returns the rows of the last statement, as "a|b,c|d".
func (d MailDB) Run(sql string) string {
	d.T.Helper()
	results, err := d.Conn.Exec(d.T.Context(), sql).ReadAll()
	if err != nil {
		d.T.Fatalf("%s: %v", sql, err)
	}
	var rows []string
	for _, row := range results[len(results)-1].Rows {
		rows = append(rows, string(bytes.Join(row, []byte("|"))))
	}
	return strings.Join(rows, ",")
}

func (d MailDB) Yields(sql, want string) {
	d.T.Helper()
	await.Success(d.T, sql, func() error {
		if got := d.Run(sql); got != want {
			return fmt.Errorf("got %q, want %q\n%s", got, want, d.Plain("database", "mail", d.Name))
		}
		return nil
	})
}

// OutboxInsert returns an INSERT for a user of far.example, with more pairs of a column and its SQL.
func OutboxInsert(user, subject string, pairs ...string) string {
	columns, values := "recipient, subject", fmt.Sprintf("'%s@far.example', '%s'", user, subject)
	if !slices.Contains(pairs, "text") {
		pairs = append(pairs, "text", "''")
	}
	for i := 0; i < len(pairs); i += 2 {
		columns, values = columns+", "+pairs[i], values+", "+pairs[i+1]
	}
	return "INSERT INTO mail_outbox (" + columns + ") VALUES (" + values + ");"
}

func (d MailDB) Reaches(subject, state string) {
	d.T.Helper()
	d.Yields("SELECT state FROM mail_outbox WHERE subject = '"+subject+"'", state)
}

func (d MailDB) Sends(state, user, subject string, pairs ...string) {
	d.T.Helper()
	d.Run(OutboxInsert(user, subject, pairs...))
	d.Reaches(subject, state)
}

// Copies waits until the far server has count messages of this account with a subject, and returns one.
func (d MailDB) Copies(subject string, count int) (last SinkMessage) {
	d.T.Helper()
	await.Success(d.T, subject, func() error {
		got := 0
		for _, m := range d.Far.Got() {
			if strings.Contains(m.Data, "\nSubject: "+subject+"\r") && strings.Contains(m.Data, d.Address) {
				last, got = m, got+1
			}
		}
		if got != count {
			return fmt.Errorf("%d copies, want %d\n%s", got, count, d.Plain("database", "mail", d.Name))
		}
		return nil
	})
	return last
}

func (d MailDB) Reports(text string) {
	d.T.Helper()
	await.Success(d.T, text, func() error {
		if got := d.Plain("database", "mail", d.Name); !bytes.Contains(got, []byte(text)) {
			return fmt.Errorf("the status is %s", got)
		}
		return nil
	})
}

// Receive sends a message to the account. rest has more fields, and the body.
func (d MailDB) Receive(from, subject, rest string) {
	d.T.Helper()
	raw := fmt.Sprintf("From: Ann <ann@far.example>\nTo: %s\nSubject: %s\nDate: Sun, 22 Nov 2026 12:00:00 +0000\n"+
		"Message-ID: <%d@far.example>\n%s\n", d.Address, subject, NextSeed.Add(1), strings.ReplaceAll(rest, "\r", ""))
	d.Deliver(from, d.Address, raw)
}

// Deliver sends a message, whose lines end in LF, to the node's port 25.
func (d MailDB) Deliver(from, to, raw string) {
	d.T.Helper()
	c, err := DialSMTP(d.At("smtp"))
	if err == nil {
		defer c.Close()
		_, err = c.Post(from, []byte(strings.ReplaceAll(raw, "\n", "\r\n")), [2]string{}, to)
	}
	if err != nil {
		d.T.Fatal(err)
	}
}

// Trigger creates a row trigger in the database's dialect, and returns a function that drops it.
func (d MailDB) Trigger(name, event, table, when, action string) (drop func()) {
	head := fmt.Sprintf("CREATE TRIGGER %s AFTER %s ON %s FOR EACH ROW WHEN (%s) ", name, event, table, when)
	if !strings.HasSuffix(d.Name, "postgresql") {
		d.Run(head + "BEGIN " + action + " END")
		return func() { d.Run("DROP TRIGGER " + name) }
	}
	d.Run("CREATE FUNCTION " + name + "() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + action + " RETURN NULL; END $$;" +
		head + "EXECUTE FUNCTION " + name + "()")
	return func() { d.Run("DROP TRIGGER " + name + " ON " + table) }
}

func (s MailShop) Has(text string, parts ...string) {
	s.T.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.T.Errorf("%q is missing from\n%s", part, text)
		}
	}
}
