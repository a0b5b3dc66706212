package cli

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/internal/storage/removal"
	"trivet/node/control"
)

// WithRemoved adds the flag --removed to the command that lists accounts, domains or sites.
func (c *Invocation) WithRemoved(kind string, list *cobra.Command) *cobra.Command {
	removed := list.Flags().Bool("removed", false, "list those removed in the last week, which can be restored")
	listLive := list.RunE
	list.RunE = func(cmd *cobra.Command, args []string) error {
		if !*removed {
			return listLive(cmd, args)
		}
		if cmd.Flags().Changed("domain") {
			return UsageOf(cmd, errors.New("--removed cannot be combined with --domain; use --search"))
		}
		var all []removal.Removal
		if err := c.Ask(cmd.Context(), "removal.list", control.Named{Name: kind}, &all); err != nil {
			return err
		}
		return c.Print(all, func(w io.Writer) { printRemovals(w, all) })
	}
	return list
}

func printRemovals(w io.Writer, all []removal.Removal) {
	fmt.Fprintln(w, "NAME\tID\tREMOVED\tKEPT UNTIL")
	for _, r := range all {
		until := r.Until.Local().Format(time.DateTime)
		if r.Held {
			until += ", or the end of its owner's legal hold"
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\n", r.Name, r.ID, r.Removed.Local().Format(time.DateTime), until)
	}
}

// PrintRestorable returns a printer like [PrintRemoved] that also says how to undo the removal.
func (c *Invocation) PrintRestorable(kind string) func(io.Writer, control.Removed) {
	return func(w io.Writer, r control.Removed) {
		PrintRemoved(w, r)
		if r.Final {
			fmt.Fprintln(w, "This is final.")
			return
		}
		fmt.Fprintf(w, "Until %s, 'trivet %s restore %s%s' brings it back.\n",
			r.KeptUntil.Local().Format(time.DateTime), kind, r.Removed, c.Dir.Flag())
	}
}

// PrintRestored prints the result of undoing a removal.
func PrintRestored(w io.Writer, r removal.Report) {
	fmt.Fprintf(w, "%s is restored\n", r.Restored)
	for _, line := range r.Missing {
		fmt.Fprintf(w, "  not restored: %s\n", line)
	}
}
