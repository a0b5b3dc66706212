package compat

import "trivet/test/internal/harness"

// storeAssistant allows assistants, makes a token, and has one call recorded.
func storeAssistant(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("assistant on")
	token := o.Value(o.Run("assistant add ann@"+domain+" helper --mail"), "token")
	o.Has(o.ListByMCP(token), `"name":"mail"`)
}

// findAssistant finds no token, because starting from a copy revokes all devices.
func findAssistant(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("assistant status", `"allowed":true`)
	o.Run("assistant list ann@"+domain, "!helper")
}
