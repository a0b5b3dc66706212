package compat

import "trivet/test/internal/harness"

// storeGate puts an activation into the log, and a policy into the state.
func storeGate(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("activate --release")
	o.Run("encryption require --nodes")
}

func findGate(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("encryption require", `"nodes":true`)
	o.Run("waiting", "webhook lean", `!"inactive"`)
}
