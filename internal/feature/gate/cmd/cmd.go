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
			fmt.Fprintln(w, "this server is active")
		} else {
			fmt.Fprintf(w, "this server is no longer a %s; the original must not run any more\n", a.Was)
		}
		PrintStillWaiting(w, a.Waiting)
	})
}

// Waiting returns 'trivet waiting'.
func Waiting(c *cli.Invocation) *cobra.Command {
	return cli.Declared(c, part.ListWaiting, printWaiting)
}

// PrintStillWaiting adds the work that waits, if there is any, to the output of a command.
func PrintStillWaiting(w io.Writer, all []gate.Waiting) {
	if len(all) > 0 {
		fmt.Fprintln(w)
		printWaiting(w, all)
	}
}

func printWaiting(w io.Writer, all []gate.Waiting) {
	if len(all) == 0 {
		fmt.Fprintln(w, "nothing waits")
		return
	}

	fmt.Fprintln(w, "WAITING\tWHY\tNEXT STEP")
	for _, one := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\n", one.What, one.Why, one.Fix)
	}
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
