package cli

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"trivet/internal/mail/route"
	"trivet/node/control"
	"trivet/node/datadir"
)

// Streams holds a command's standard input, output and error.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// Invocation is one run of a command: the streams and the common flags.
type Invocation struct {
	Streams
	Dir  datadir.Dir
	JSON bool
	// Release restores the default signal handling, so that the next signal ends the process at
	// once.
	Release func()

	reach []route.Change // that the node has reported, and that are not printed yet
}

// Ask calls a control operation of the running node, with the timeout for quick operations.
func (c *Invocation) Ask(ctx context.Context, name string, in, out any) error {
	return control.NewClient(c.Dir).Ask(ctx, name, in, out)
}

// Remove calls a removal operation and prints what was removed.
func (c *Invocation) Remove(cmd *cobra.Command, operation string, in control.Named) error {
	return Call(c, cmd, operation, in, PrintRemoved)
}

// Call calls an operation and prints its result. It serves the commands that cannot be [Declared],
// because they compute or check their request.
func Call[Out any](
	c *Invocation, cmd *cobra.Command, operation string, in any, text func(io.Writer, Out),
) error {
	var out Out
	if err := c.Ask(cmd.Context(), operation, in, &out); err != nil {
		return err
	}
	return c.Print(out, func(w io.Writer) { text(w, out) })
}
