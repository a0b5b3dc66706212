package compat

import "trivet/test/internal/harness"

const storedShop = "stools@" + domain

// storeOutbox leaves a held row of another database, and a paused webhook without attachments.
func storeOutbox(n *harness.Node) {
	n.Command(password, "account", "add", storedShop, "--password-stdin")
	n.Command("", "database", "add", "stools", "--dialect", "auto", "--owner", storedShop)
	n.Command("", "database", "outbox", "stools", "--send-from", storedShop)
	n.Command("", "sql", "-d", "stools", "-c", `INSERT INTO mail_outbox (recipient, subject, text, send_at, origin_database)
		VALUES ('a@example.net', 'Own', '', '2999-01-01', NULL), ('a@example.net', 'Copied', '', NULL, 'elsewhere')`)
	n.Command("", "webhook", "add", storedShop, "lean", "http://"+n.At("http")+"/healthz", "--event", "mail.received",
		"--no-attachments")
	n.Command("", "webhook", "set", storedShop, "lean", "--paused")
}

func findOutbox(n *harness.Node) {
	n.Command("", "sql", "-d", "stools", "-c", "UPDATE mail_outbox SET text = 'changed'") // the own row stays pending
	harness.WantAll(n.T, string(n.Plain("database", "mail", "stools")), "held rows: 1")
	harness.WantAll(n.T, string(n.Command("", "webhook", "list", "--account", storedShop)), "no_attachments")
}
