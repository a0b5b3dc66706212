package compat

import (
	"strings"

	"trivet/test/internal/harness"
)

// storeInbox leaves a message in Junk that an inbox table expects.
func storeInbox(n *harness.Node) {
	const account, alias = "returns@" + domain, "refunds@" + domain
	n.Command(password, "account", "add", account, "--password-stdin")
	n.Command("", "alias", "add", alias, account)
	n.Command("", "database", "add", "refunds", "--dialect", "auto", "--owner", account)
	n.Command("", "database", "inbox", "refunds", alias)
	n.MustReceive("lena@elsewhere.example", "refunds+1@"+domain, "wanted", "")
	n.Command("", "spam", "policy", account, "--junk", "0.5", "--reject", "1")
	n.Hand("mona@paypal-notice.example", "refunds+2@"+domain, "From: PayPal <mona@paypal-notice.example>\r\n"+
		"Subject: Refund\r\n\r\nVerify your account: https://paypal-notice.example\r\n")
}

func findInbox(n *harness.Node) {
	c := n.RawIMAP("returns")
	defer c.Close()
	c.Must("SELECT Junk", "MOVE 1 INBOX")
	n.Wait("the rows of both messages", func() bool {
		rows := n.Outcome("sql", "-d", "refunds", "-c", "SELECT sender FROM mail_inbox")
		return strings.Contains(rows, "lena@") && strings.Contains(rows, "mona@")
	})
}
