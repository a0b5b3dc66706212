// Package cmd is the command line of corrections to the spam filter.
package cmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/printable"
	"trivet/internal/feature/correction"
	"trivet/internal/feature/correction/part"
)

// Command returns 'trivet spam correction'.
func Command(c *cli.Invocation) *cobra.Command {
	cmd := cli.Group("correction", "Senders that users have allowed or blocked")
	cmd.AddCommand(cli.Declared(c, part.List, printEntries), cli.Declared(c, part.Remove, cli.PrintRemoved))
	return cmd
}

func printEntries(w io.Writer, entries []correction.Entry) {
	for _, e := range entries {
		var origins []string
		for _, o := range e.Origins {
			origins = append(origins, string(o.Kind)+" "+o.Name)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", printable.Escape(e.Sender), e.Action, e.Cause,
			e.At.Format(time.DateOnly), printable.Escape(strings.Join(origins, ", ")))
	}
}
