package test

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"
)

// TestNemesisOfSQLMail commits and rolls back orders with their mail while nodes fail. The mail goes to
// an account that also gets mail by SMTP, and whose inbox trigger consumes its rows. Queued messages
// must equal committed rows, and inbox rows delivered messages.
func TestNemesisOfSQLMail(t *testing.T) {
	t.Parallel()
	long := 10 * time.Second
	if os.Getenv("TRIVET_NEMESIS") != "" {
		long = nemesisTime(t)
	}
	c, clocks := newTormented(t, long)
	const name = "postgresql"
	c.nodes[0].awaitOutboxLevel()
	c.createDatabaseIn("postgresql", name)
	d := mailShop{node: c.nodes[0]}.connect(name)
	d.command("", "database", "outbox", name, "--send-from", "eve@"+domain)
	d.command("", "database", "inbox", name, "dee@"+domain)
	d.run("CREATE TABLE orders (subject text); CREATE TABLE got (subject text)")
	d.trigger("consume", "INSERT", "mail_inbox", "true",
		"INSERT INTO got VALUES (NEW.subject); DELETE FROM mail_inbox WHERE id = NEW.id;")

	var bySMTP outbox
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	clients.Go(func() { c.keepSending(0, []string{"dee"}, &bySMTP, 300*time.Millisecond, ctx.Done()) })
	for i, n := range c.nodes {
		clients.Go(func() { keepOrdering(ctx, n, name, i) })
	}
	did := c.torment(long, clocks)
	stop()
	clients.Wait()
	c.heal(clocks)

	d = mailShop{node: c.leader()}.connect(name)
	d.yields("SELECT DISTINCT state FROM mail_outbox", "delivered")
	d.yields("SELECT subject FROM got WHERE subject LIKE 'order%' ORDER BY 1", d.run("SELECT * FROM orders ORDER BY 1"))
	d.yields("SELECT count(*) FROM got WHERE subject NOT LIKE 'order%COMMIT'", fmt.Sprint(len(bySMTP.all())))
	d.yields("SELECT count(*) FROM got", fmt.Sprint(d.mailboxSize("dee", "INBOX")))
	t.Logf("%v; %s orders, %d messages by SMTP", did, d.run("SELECT count(*) FROM orders"), len(bySMTP.all()))
	c.agree()
}

func keepOrdering(ctx context.Context, n *node, database string, client int) {
	const pace = 80 * time.Millisecond
	for i := 0; ctx.Err() == nil; time.Sleep(pace) {
		conn, err := n.connectSQL(database)
		for ; err == nil && ctx.Err() == nil; i++ {
			end := []string{"COMMIT", "COMMIT", "ROLLBACK"}[i%3]
			_, err = numbers(conn, fmt.Sprintf(`BEGIN; INSERT INTO orders VALUES ('%s');
				INSERT INTO mail_outbox (recipient, subject) VALUES ('dee@%s', '%[1]s')`,
				fmt.Sprintf("order %d %d %s", client, i, end), domain))
			if time.Sleep(pace * time.Duration(1+i%2)); err == nil { // so that ids commit out of order
				_, err = numbers(conn, end)
			}
		}
		if conn != nil {
			conn.Close(context.Background())
		}
	}
}
