// Package cmd is the command line of assistants.
package cmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/printable"
	"trivet/internal/feature/assistant"
	"trivet/internal/feature/assistant/part"
)

// Command returns 'trivet assistant'.
func Command(c *cli.Invocation) *cobra.Command {
	cmd := cli.Group("assistant", "Let AI assistants read mail and databases (MCP)")
	cmd.AddCommand(
		cli.Declared(c, part.On, printEndpoint),
		cli.Declared(c, part.Off, printEndpoint),
		cli.Declared(c, part.Status, printEndpoint),
		cli.Declared(c, part.Add, printToken),
		cli.Declared(c, part.List, printList),
		cli.Declared(c, part.Show, printDetails),
		cli.Declared(c, part.Remove, cli.PrintRemoved),
	)
	return cmd
}

func printEndpoint(w io.Writer, e part.Endpoint) {
	if e.Allowed {
		fmt.Fprintln(w, "assistants connect to", e.URL)
	} else {
		fmt.Fprintln(w, "assistants are off")
	}
}

func printToken(w io.Writer, t part.Token) {
	fmt.Fprintf(w, "id\t%d\nurl\t%s\ntoken\t%s\n", t.ID, t.URL, t.Token)
	fmt.Fprintln(w, "The token is shown only now. The assistant's provider sees what it reads.")
}

func printList(w io.Writer, all []assistant.Assistant) {
	fmt.Fprintln(w, "ID\tNAME\tHOST\tREADS\tLAST USED")
	for _, a := range all {
		used := "never"
		if a.Remote != "" {
			used = a.Used.Format(time.DateOnly) + " from " + a.Remote
		}

		hosts := cmp.Or(strings.Join(a.Hosts, ", "), "-")
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", a.ID, a.Name, hosts, a.Reads(), used)
	}
}

func printDetails(w io.Writer, d part.Details) {
	printList(w, []assistant.Assistant{d.Assistant})

	fmt.Fprintln(w, "\nTIME\tTOOL\tOUTCOME\tARGUMENTS")
	for _, c := range d.Calls {
		outcome := "done"
		if c.Failed {
			outcome = "failed"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", c.At.Format(time.RFC3339), printable.Escape(c.Tool), outcome, printable.Escape(c.Arguments))
	}
}
