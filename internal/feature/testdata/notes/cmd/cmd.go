// Package cmd is the command line of notes.
package cmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/testdata/notes/part"
)

// Command returns 'trivet note'.
func Command(c *cli.Invocation) *cobra.Command {
	return cli.Declared(c, part.Add, func(w io.Writer, n part.Note) { fmt.Fprintln(w, "noted for", n.Address) })
}
