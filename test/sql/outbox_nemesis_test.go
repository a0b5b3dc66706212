package sql

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// TestNemesisOfSQLMail commits and rolls back orders with their mail while nodes fail. The mail goes to
// an account that also gets mail by SMTP, and whose inbox trigger consumes its rows. Queued messages
// must equal committed rows, and inbox rows delivered messages.
func TestNemesisOfSQLMail(t *testing.T) {
	t.Parallel()
	long := 10 * time.Second
	if os.Getenv("TRIVET_NEMESIS") != "" {
		long = harness.NemesisTime(t)
	}
	c, clocks := harness.NewTormented(t, long)
	const name = "postgresql"
	createDatabaseIn(c, "postgresql", name)
	d := harness.MailShop{Node: c.Nodes[0]}.Connect(name)
	d.Command("", "database", "outbox", name, "--send-from", "eve@"+domain)
	d.Command("", "database", "inbox", name, "dee@"+domain)
	d.Run("CREATE TABLE orders (subject text); CREATE TABLE got (subject text)")
	d.Trigger("consume", "INSERT", "mail_inbox", "true",
		"INSERT INTO got VALUES (NEW.subject); DELETE FROM mail_inbox WHERE id = NEW.id;")

	var bySMTP harness.SentMails
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	clients.Go(func() { c.KeepSending(0, []string{"dee"}, &bySMTP, 300*time.Millisecond, ctx.Done()) })
	for i, n := range c.Nodes {
		clients.Go(func() { keepOrdering(ctx, n, name, i) })
	}
	did := c.Torment(long, clocks)
	stop()
	clients.Wait()
	c.Heal(clocks)

	d = harness.MailShop{Node: c.Leader()}.Connect(name)
	d.Yields("SELECT DISTINCT state FROM mail_outbox", "delivered")
	d.Yields("SELECT subject FROM got WHERE subject LIKE 'order%' ORDER BY 1", d.Run("SELECT * FROM orders ORDER BY 1"))
	d.Yields("SELECT count(*) FROM got WHERE subject NOT LIKE 'order%COMMIT'", fmt.Sprint(len(bySMTP.All())))
	d.Yields("SELECT count(*) FROM got", fmt.Sprint(d.MailboxSize("dee", "INBOX")))
	t.Logf("%v; %s orders, %d messages by SMTP", did, d.Run("SELECT count(*) FROM orders"), len(bySMTP.All()))
	c.Agree()
}

func keepOrdering(ctx context.Context, n *harness.Node, database string, client int) {
	const pace = 80 * time.Millisecond
	for i := 0; ctx.Err() == nil; time.Sleep(pace) {
		conn, err := n.ConnectSQL(database)
		for ; err == nil && ctx.Err() == nil; i++ {
			end := []string{"COMMIT", "COMMIT", "ROLLBACK"}[i%3]
			_, err = numbers(conn, fmt.Sprintf(`BEGIN; INSERT INTO orders VALUES ('%s');
				INSERT INTO mail_outbox (recipient, subject, text) VALUES ('dee@%s', '%[1]s', '')`,
				fmt.Sprintf("order %d %d %s", client, i, end), domain))
			time.Sleep(pace * time.Duration(1+i%2))
			if err == nil { // so that ids commit out of order
				_, err = numbers(conn, end)
			}
		}
		if conn != nil {
			conn.Close(context.Background())
		}
	}
}
