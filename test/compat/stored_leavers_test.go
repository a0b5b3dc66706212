package compat

import "trivet/test/internal/harness"

const storedLeaver, storedScanner = "suspended@" + domain, "old-scanner@" + domain

// storeLevel21 stores a suspended forward and the networks of CRAM-MD5. The starts before it have begun epochs.
func storeLevel21(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account add " + storedLeaver)
	o.Run("forward add " + storedLeaver + " home@elsewhere.example")
	o.Run("account disable " + storedLeaver)

	o.Run("account add " + storedScanner)
	n.Command(password, "account", "password", storedScanner, "--password-stdin", "--cram-md5", "192.0.2.17")
}

func findLevel21(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("forward list --search elsewhere.example", storedLeaver, `"local_only":true`)
	o.Run("account enable " + storedLeaver)
	o.Run("forward list --search elsewhere.example", storedLeaver, "!local_only")
	findings, _ := n.Try("", "doctor", "--offline") // other checks fail without a DNS
	o.Has(string(findings), storedScanner, "192.0.2.17")
}
