package compat

import "trivet/test/internal/harness"

// storeKeepers waits until the postmaster knows of the mail that storeHeld has left, and adds the other
// state of level 17.
func storeKeepers(n *harness.Node) {
	n.Arrives("admin@"+domain, "Not passed on as spam")
	n.Command("", "gateway", "add", "192.0.2.8", "--results", "gw.example")
	n.Command("", "policy", "set", "submission-messages", "4711")
}

func findKeepers(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("gateway list", "gw.example")
	o.Run("policy list", "4711")
	harness.WantAll(n.T, n.Outcome("sql", "-d", "mail", "-c", "SELECT subject FROM message WHERE mailbox = 'Junk'"), heldMail.Token)
}
