package cli

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"trivet/node/control"
	"trivet/node/datadir"
)

// Streams are what a command reads and writes.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// Invocation is one run of a command: the streams and the common flags.
type Invocation struct {
	Streams
	Dir  datadir.Dir
	JSON bool
	// Release gives signals back to the operating system, so that a second one ends a command that
	// is busy ending.
	Release func()
}

// Ask asks the node for an operation that is quick.
func (c *Invocation) Ask(ctx context.Context, name string, in, out any) error {
	return control.NewClient(c.Dir).Ask(ctx, name, in, out)
}

// Remove asks for something to be removed and prints that it was.
func (c *Invocation) Remove(cmd *cobra.Command, operation string, in control.Named) error {
	var out control.Removed
	if err := c.Ask(cmd.Context(), operation, in, &out); err != nil {
		return err
	}
	return c.Print(out, func(w io.Writer) { PrintRemoved(w, out) })
}
