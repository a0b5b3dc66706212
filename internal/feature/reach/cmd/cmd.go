// Package cmd is the command line of the preview of a delivery.
package cmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/printable"
	"trivet/internal/feature/reach/part"
	"trivet/internal/mail/route"
	"trivet/web"
)

// Command returns 'trivet preview'.
func Command(c *cli.Invocation) *cobra.Command {
	return cli.Declared(c, part.ShowPreview, printPreview)
}

func printPreview(w io.Writer, p route.Preview) {
	english := &web.Visit{Language: "en"}
	for _, s := range p.Steps {
		text := strings.TrimSpace(english.T("preview.step-"+s.Kind) + " " + strings.Join(s.To, ", ") + s.Detail)
		if s.Depends {
			text += " (" + english.T("preview.depends") + ")"
		}
		fmt.Fprintf(w, "%s\t%s\n", s.Address, printable.Escape(text))
	}

	if p.Refusal != "" {
		fmt.Fprintln(w, english.T("preview.refused"), p.Refusal)
		return
	}
	fmt.Fprintln(w, english.T("preview.readers"), cmp.Or(strings.Join(p.Readers, ", "), english.T("preview.nobody")))
}
