package flowcmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/storage"
)

func (c flowCommands) traceCommand() *cobra.Command {
	return cli.Command("trace ADDRESS-OR-ID", "Trace a message, or the mail from and to an address",
		1, 1, c.trace)
}

func (c flowCommands) trace(cmd *cobra.Command, args []string) error {
	traces := []storage.Traced{}
	if err := c.Ask(cmd.Context(), "trace", control.Named{Name: args[0]}, &traces); err != nil {
		return err
	}
	return c.Print(traces, func(w io.Writer) {
		if len(traces) == 0 {
			fmt.Fprintf(w, "no trace found for %s\n", args[0])
		}
		for i, way := range traces {
			if i > 0 {
				fmt.Fprintln(w)
			}
			fmt.Fprintf(w, "%s from <%s>, %d bytes\n", way.ID, way.Sender, way.Size)
			for _, e := range way.Events {
				fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\t%s\n", e.At.Format(time.RFC3339), e.Node,
					e.Kind, e.Address, e.Remote, e.Text)
			}
		}
	})
}
