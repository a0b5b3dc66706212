package compat

import "trivet/test/internal/harness"

// storeNotes adds the state of level 19: a note that waits for the next day's notice.
func storeNotes(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account add clerk@" + domain + " --password-stdin")
	o.Run("group add closed@" + domain + " ann@" + domain + " --senders local")
	o.Run("forward add clerk@" + domain + " closed@" + domain + " --keep")

	harness.SendAll(n.T, n.At("smtp"), 1, []harness.Mail{harness.NewMail(191, 3000, "clerk@"+domain)})
	n.Arrives("clerk@"+domain, "Subject: Not passed on: 1")
	harness.SendAll(n.T, n.At("smtp"), 1, []harness.Mail{harness.NewMail(192, 3000, "clerk@"+domain)})
	n.Wait("the second note", func() bool { return n.Queue().Totals.Reports == 0 })
}

// findNotes also ends the hold that storeHeld has left, through its stored reader.
func findNotes(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("trace clerk@"+domain, "in a daily notice")

	o.IMAP("admin@"+domain, password, "SELECT Junk", `STORE 1:* +FLAGS (\Deleted)`, "EXPUNGE")
	o.Until("spam quarantine list", "[]")
}
