package compat

import (
	"fmt"

	"trivet/test/internal/harness"
)

// storePreferred makes the node the preferred leader.
func storePreferred(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("cluster prefer " + o.Value(o.Run("cluster prefer"), "leader"))
}

func findPreferred(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("cluster prefer", fmt.Sprintf(`"preferred":%q`, o.Value(o.Run("cluster prefer"), "leader")))
}
