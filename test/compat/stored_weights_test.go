package compat

import "trivet/test/internal/harness"

const storedWeigher = "weigher@" + domain

func storeWeights(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account add " + storedWeigher + " --password-stdin")
	c := n.RawIMAP("weigher")
	defer c.Close()
	c.Append("INBOX", "From: bot@far.example\n\nhttps://storage.googleapis.com/log\n")
	c.Append("Junk", "From: seller@far.example\n\nCheap clocks\n")
	o.Until("spam stats "+storedWeigher, "sign.hosting")
}

func findWeights(n *harness.Node) {
	harness.Office{Node: n}.Run("spam stats "+storedWeigher, `"sign.hosting":0.9`)
}
