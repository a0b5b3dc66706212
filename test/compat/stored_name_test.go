package compat

import "trivet/test/internal/harness"

func storeName(n *harness.Node) {
	n.Command("", "cluster", "name", "former."+domain)
	n.Command("", "cluster", "name", "mail."+domain)
}

func findName(n *harness.Node) {
	harness.Office{Node: n}.Run("cluster name",
		`"service_name":"mail.`+domain+`"`, `"former_names":["former.`+domain+`"]`)
}
