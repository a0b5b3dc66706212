package compat

import "trivet/test/internal/harness"

func storeAlias(n *harness.Node) {
	n.Command("", "alias", "add", "moved@"+domain, "before@far.example")
	n.Command("", "alias", "set", "moved@"+domain, "after@far.example")
}

func findAlias(n *harness.Node) {
	harness.Office{Node: n}.Run("alias show moved@"+domain, `"targets":["after@far.example"]`)
}
