// Package cmd is the command line of masked addresses.
package cmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/mask/part"
	"trivet/storage/directory"
)

// Command returns 'trivet mask'.
func Command(c *cli.Invocation) *cobra.Command {
	printOne := func(w io.Writer, m directory.Mask) { printList(w, []directory.Mask{m}) }

	cmd := cli.Group("mask", "Random addresses that users give to shops")
	cmd.AddCommand(
		cli.Declared(c, part.Add, func(w io.Writer, m directory.Mask) { fmt.Fprintln(w, m.Address) }),
		cli.Declared(c, part.List, printList),
		cli.Declared(c, part.Show, printOne),
		cli.Declared(c, part.Set, printOne),
		cli.Declared(c, part.Remove, cli.PrintRemoved),
	)
	return cmd
}

func printList(w io.Writer, all []directory.Mask) {
	fmt.Fprintln(w, "ADDRESS\tOWNER\tSTATE\tLAST USED\tNOTE")
	for _, m := range all {
		state, used := "on", "never"
		if m.Off {
			state = "off"
		}
		if !m.Used.IsZero() {
			used = m.Used.Local().Format(time.DateOnly)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", m.Address, m.Owner, state, used, m.Note)
	}
}
