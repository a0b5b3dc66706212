package compat

import "trivet/test/internal/harness"

// storeStaff shares a whole account, replaces its password, and gives its database to another.
func storeStaff(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account add leaver@" + domain + " --password-stdin")
	o.Run("account add heir@" + domain + " --password-stdin")
	o.Run("database add --dialect auto legacy --owner leaver@" + domain)
	o.Run("account offboard leaver@" + domain + " heir@" + domain)
}

func findStaff(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account access list leaver@"+domain, `"kind":"account-share","name":"heir@`)
	o.Run("database show legacy", `"owner":"heir@`)
}
