// Package cmd is the command line of the gate.
package cmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/gate"
	"trivet/internal/feature/gate/part"
	"trivet/internal/feature/gate/state"
)

// Activate returns 'trivet activate'.
func Activate(c *cli.Invocation) *cobra.Command {
	return cli.Declared(c, part.Activate, func(w io.Writer, a part.Activated) {
		if a.Was == state.Active {
			fmt.Fprintln(w, "this server is active already")
			return
		}
		fmt.Fprintf(w, "this server is no longer a %s; the original must not run any more\n", a.Was)
		fmt.Fprintf(w, "Mail and jobs that the original may have handled still wait for you: trivet doctor%s\n", c.Dir.Flag())
	})
}

// Clock returns 'trivet clock'.
func Clock(c *cli.Invocation) *cobra.Command {
	cmd := cli.Group("clock", "Check the clock by which data expires")
	cmd.AddCommand(cli.Declared(c, part.ShowClock, printClock), cli.Declared(c, part.ConfirmClock, printClock))
	return cmd
}

func printClock(w io.Writer, s gate.ClockStatus) {
	now := s.Time.Local().Format(time.DateTime)
	switch doubts := part.ClockFindings(s); {
	case len(doubts) > 0:
		fmt.Fprintf(w, "%s\n%s\n", doubts[0].Found, doubts[0].Advice)
	case s.Trusted:
		fmt.Fprintf(w, "the clock shows %s, and is trusted\n", now)
	default:
		fmt.Fprintf(w, "the clock shows %s; nothing expires until a majority of the nodes answers\n", now)
	}
}
