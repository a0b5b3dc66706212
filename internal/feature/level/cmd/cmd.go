// Package cmd is the command line for the levels of stored programs.
package cmd

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/level"
	"trivet/internal/feature/level/part"
)

// Command returns 'trivet level'.
func Command(c *cli.Invocation) *cobra.Command {
	cmd := cli.Group("level", "Choose which release's meaning stored scripts and sites have")
	cmd.AddCommand(cli.Declared(c, part.List, printList), cli.Declared(c, part.Set, printSet))
	return cmd
}

func printList(w io.Writer, all []part.Listed) {
	fmt.Fprintln(w, "KIND\tNAME\tLEVEL\tHIGHER LEVELS")
	for _, p := range all {
		shown := strconv.Itoa(p.Level)
		if p.Level == level.Unknown {
			shown = "unknown"
		}

		var changes []string
		for _, c := range p.Pending {
			changes = append(changes, fmt.Sprintf("from %d, %s", c.Level, c.Text))
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", p.Kind, p.Name, shown, strings.Join(changes, "; "))
	}
}

func printSet(w io.Writer, p part.Listed) {
	fmt.Fprintf(w, "%s %s has level %d\n", p.Kind, p.Name, p.Level)
	if p.Kind == level.Site(p.Name).Kind {
		fmt.Fprintln(w, "It applies from the next deployment.")
	}
}
