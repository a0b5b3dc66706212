// Package sievecmd has the commands for Sieve scripts.
package sievecmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/printable"
	"trivet/internal/mail/sieve"
	sieveadmin "trivet/internal/mail/sieve/part"
	"trivet/internal/mail/sieve/scripts"
)

// Command returns `trivet sieve`.
func Command(c *cli.Invocation) *cobra.Command {
	group := cli.Group("sieve", "Sieve scripts, which filter an account's new mail")
	group.AddCommand(
		cli.Declared(c, sieveadmin.List, printScripts),
		cli.Named("set", cli.Declared(c, sieveadmin.Put, printScripts)),
		cli.Named("show", showCommand(c)),
		cli.Declared(c, sieveadmin.Activate, printScripts),
		cli.Declared(c, sieveadmin.Deactivate, printScripts),
		cli.Declared(c, sieveadmin.Remove, cli.PrintRemoved),
		cli.Declared(c, sieveadmin.Test, printOutcome),
		importCommand(c),
	)
	return group
}

// showCommand prints a script byte for byte, except that a terminal gets no control characters.
func showCommand(c *cli.Invocation) *cobra.Command {
	var failed error
	return cli.DeclaredWithCheck(c, sieveadmin.Get, func(_ io.Writer, s scripts.Script) {
		out, source := printable.Unwrap(c.Out), s.Source
		if f, is := out.(*os.File); is && term.IsTerminal(int(f.Fd())) {
			out, source = printable.NewWriter(out), strings.ReplaceAll(source, "\r\n", "\n")
		}
		_, failed = io.WriteString(out, source)
	}, func(scripts.Script) error { return failed })
}

func printScripts(w io.Writer, all []scripts.Script) {
	fmt.Fprintln(w, "NAME\tACTIVE\tBYTES\tMODIFIED")
	for _, s := range all {
		fmt.Fprintf(w, "%s\t%t\t%d\t%s\n", s.Name, s.Active, s.Size,
			s.Modified.Local().Format(time.DateTime))
	}
}

func printOutcome(w io.Writer, o sieve.Outcome) {
	for _, a := range o.Actions {
		if a.Line == 0 {
			fmt.Fprintf(w, "implicit\t%s\n", a)
		} else {
			fmt.Fprintf(w, "%s, line %d\t%s\n", cmp.Or(a.Script, "script"), a.Line, a)
		}
	}
}
