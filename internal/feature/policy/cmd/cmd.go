// Package cmd has 'trivet policy'.
package cmd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/policy/part"
)

// Command returns 'trivet policy'.
func Command(c *cli.Invocation) *cobra.Command {
	cmd := cli.Group("policy", "Rules for users on all nodes: message size, sending limits, Trash")
	cmd.AddCommand(
		cli.Declared(c, part.List, printAll),
		cli.Declared(c, part.Set, printChanged),
		cli.Declared(c, part.Remove, printChanged),
	)
	return cmd
}

func printAll(w io.Writer, all []part.Policy) {
	for _, p := range all {
		printPolicy(w, p)
	}
}

func printPolicy(w io.Writer, p part.Policy) {
	fmt.Fprintf(w, "%s\t%s", p.Name, p.Value)
	if p.Default {
		fmt.Fprint(w, " (default)")
	}
	for _, o := range p.Overrides {
		fmt.Fprintf(w, "; %s has its own value %s", o.Host, o.Value)
	}
	fmt.Fprintln(w)
}

func printChanged(w io.Writer, p part.Policy) {
	printPolicy(w, p)
	if warning := warningOf(p); warning != "" {
		fmt.Fprintln(w, "warning:", warning)
	}
	if len(p.Overrides) > 0 {
		fmt.Fprintf(w, "To make such a node follow, take %s out of its node.toml, flags and variables, and restart it.\n", p.Name)
	}
}

// warningOf returns what a value does that its author may not expect.
func warningOf(p part.Policy) string {
	period, _ := time.ParseDuration(p.Value) // zero for other policies
	users := strings.Split(strings.ReplaceAll(p.Value, " ", ""), ",")

	switch {
	case p.Name == "empty-trash-after" && period > 0 && period < 24*time.Hour:
		return "messages in Trash and Junk are now deleted within a day; m stands for minutes, so for a month write 30d."
	case p.Name == "sendmail-outside" && (slices.Contains(users, "all") || slices.Contains(users, "*")):
		return "this is taken as the name of one Unix user; list each user who may write to other mail systems."
	}
	return ""
}
