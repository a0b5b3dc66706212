package compat

import "trivet/test/internal/harness"

const storedCorrector = "corrector@" + domain

func storeCorrection(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account add " + storedCorrector + " --password-stdin")
	c := n.RawIMAP("corrector")
	defer c.Close()
	const hop = "Received: from out ([192.0.2.1]) by mx.old.example\n"
	c.Append("INBOX", hop+"From: blocked@far.example\n\nText\n")
	c.Append("INBOX", hop+"From: undone@far.example\n\nText\n")
	c.Must("SELECT INBOX", "MOVE 1:2 Junk")
	c.Append(`INBOX (\Answered)`, hop+"From: imported@far.example\n\nText\n")
	o.Run("spam correction remove " + storedCorrector + " undone@far.example")
	o.Until("spam correction list "+storedCorrector, "imported@far.example")
}

func findCorrection(n *harness.Node) {
	harness.Office{Node: n}.Run("spam correction list "+storedCorrector, "192.0.2.0/24", "!undone@",
		`"sender":"blocked@far.example","action":"junk"`, `"sender":"imported@far.example","action":"accept"`)
}
