package cmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/failover"
)

// Prefer returns 'trivet cluster prefer'.
func Prefer(c *cli.Invocation) *cobra.Command {
	return cli.DeclaredAs[failover.PreferRequest](c, failover.OpPrefer, "prefer [NODE]",
		"Show or set the node that leads while it is healthy", printPreference)
}

func printPreference(w io.Writer, p failover.Preference) {
	switch {
	case p.Preferred == "":
		fmt.Fprintln(w, "No node is preferred as the leader")
	case p.Preferred == p.Leader:
		fmt.Fprintf(w, "%s is preferred, and leads\n", p.Preferred)
	case p.Obstacle != "":
		fmt.Fprintf(w, "%s is preferred, but cannot lead now: %s\n", p.Preferred, p.Obstacle)
	default:
		fmt.Fprintf(w, "%s is preferred, and will take over shortly\n", p.Preferred)
	}
}
