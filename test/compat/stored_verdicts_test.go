package compat

import "trivet/test/internal/harness"

// storeHeld blocks a sender, whose message to an alias with an outside target is then held.
func storeHeld(n *harness.Node) {
	n.Command("", "spam", "sender", "reject", "ann@"+domain, "pest@far.example")
	n.Command("", "spam", "sender", "block", domain, "elsewhere.example")
	harness.SendAll(n.T, n.At("smtp"), 1, []harness.Mail{heldMail})
	n.Command("", "spam", "sender", "remove", domain, "elsewhere.example")
}

var heldMail = harness.NewMail(14, 3000, "moved@"+domain)

func findHeld(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("spam sender list", "pest@far.example", "!elsewhere.example")
	o.Run("spam quarantine list", heldMail.Token, "after@far.example")
}
