package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/cmd/trivet/cli"
)

func (c nodeCommands) manCommand() *cobra.Command {
	return cli.Command("man", "Print all commands as a manual page for man(1)", 0, 0,
		func(cmd *cobra.Command, _ []string) error {
			var page strings.Builder
			root := cmd.Root()
			fmt.Fprintf(&page, ".TH TRIVET 1 \"\" %q\n.SH NAME\ntrivet \\- %s\n",
				currentVersion().Version, root.Short)
			page.WriteString(".SH SYNOPSIS\n.B trivet\nCOMMAND [ARGUMENTS] [FLAGS]\n.SH OPTIONS\n")
			manFlags(&page, root.PersistentFlags())
			page.WriteString(".SH COMMANDS\n")
			manCommands(&page, root)
			page.WriteString(".SH EXIT STATUS\n0 done, 1 failed, 2 wrong use, 3 no quorum.\n")
			_, err := io.WriteString(c.Out, page.String())
			return err
		})
}

func manCommands(w io.Writer, parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}

		if !isGroup(cmd) {
			fmt.Fprintf(w, ".SS %s\n%s.\n", roff(parent.CommandPath()+" "+cmd.Use), roff(cmd.Short))
			manFlags(w, cmd.NonInheritedFlags())
			fmt.Fprintf(w, ".PP\n.EX\n%s\n.EE\n", roff(strings.Join(examplesOf(cmd), "\n")))
		}
		manCommands(w, cmd)
	}
}

func manFlags(w io.Writer, flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		value, usage := pflag.UnquoteUsage(f)
		if !f.Hidden && f.Name != "help" {
			fmt.Fprintf(w, ".TP\n.B %s\n%s\n", roff("--"+f.Name+" "+value), roff(usage))
		}
	})
}

var roffEscapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "\n", "\n\\&")

// roff escapes text so that roff does not interpret it as a request.
func roff(text string) string { return `\&` + roffEscapes.Replace(text) }
