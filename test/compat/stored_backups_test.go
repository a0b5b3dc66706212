package compat

import "trivet/test/internal/harness"

// storeBackups leaves a signing key, a token and the records of a check and a drill.
func storeBackups(n *harness.Node) {
	to := n.T.TempDir()
	n.BackUp(to)
	n.Command("", "backup", "verify", to)
	n.Command("", "backup", "restore-test", to)
}

func findBackups(n *harness.Node) {
	o := harness.Office{Node: n}
	status := o.Run("backup status", `"compared":true`, `"full":`)
	o.Run("backup "+n.T.TempDir(), o.Value(status, "signer"), `"claimed":true`)
}
