// Package cmd is the command line of a switch from Postfix and Dovecot, with the script for the old server.
package cmd

import (
	"cmp"
	"embed"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/printable"
	"trivet/internal/feature/switchover/part"
	"trivet/storage"
)

//go:embed switch.sh *.awk
var sources embed.FS

// marker is a line of the script that stands for one of its awk programs.
var marker = lazyregexp.New(`(?m)^@\w+\.awk@\n`)

// script returns the script as one file.
func script() string {
	read := func(name string) string {
		text, _ := sources.ReadFile(strings.Trim(name, "@\n")) // each is embedded
		return string(text)
	}
	return marker.ReplaceAllStringFunc(read("switch.sh"), read)
}

// Command returns 'trivet switch'.
func Command(c *cli.Invocation) *cobra.Command {
	cmd := cli.Group("switch", "Switch from Postfix and Dovecot")
	cmd.AddCommand(
		cli.Command("script", "Print the shell script that collects the old server's users, addresses and filters, and locks it",
			0, 0, func(*cobra.Command, []string) error {
				_, err := io.WriteString(c.Out, script())
				return err
			}),
		cli.DeclaredWithCheck(c, part.Check, printComparison, differences),
	)
	return cmd
}

func printComparison(w io.Writer, c part.Comparison) {
	list := func(names []string, senders storage.GroupSenders) string {
		text := printable.Escape(cmp.Or(strings.Join(names, ", "), "nobody"))
		if senders != storage.SendersAnyone {
			text += fmt.Sprintf(" (senders: %s)", senders)
		}
		return text
	}

	fmt.Fprintln(w, "RESULT\tADDRESS\tBEFORE\tNOW")
	for _, a := range c.Addresses {
		result := "same"
		if !a.Same {
			result = "differs"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", result, printable.Escape(a.Address), list(a.Before, a.SendersBefore), list(a.Now, a.SendersNow))
	}

	for _, e := range c.OnlyHere {
		fmt.Fprintf(w, "The %s %s is only here; 'trivet %[1]s remove' removes it.\n", e.Kind, e.Name)
	}
}

func differences(c part.Comparison) error {
	var differing, steps []string
	for _, a := range c.Addresses {
		if a.Same {
			continue
		}

		differing = append(differing, a.Address)
		if step := nextStep(a); !slices.Contains(steps, step) {
			steps = append(steps, step)
		}
	}

	if differing == nil {
		return nil
	}
	return fmt.Errorf("%d of %d addresses have other recipients or senders here, such as %s; %s; to accept a difference, delete its line from the file",
		len(differing), len(c.Addresses), differing[0], strings.Join(steps, "; "))
}

// nextStep says how to correct an address that differs.
func nextStep(a part.Address) string {
	switch {
	case a.SendersBefore != a.SendersNow:
		return "say who may write with 'trivet group add --senders' or 'trivet group set --senders', or close an account with " +
			`"trivet spam sender reject ADDRESS '*'"`
	case slices.Contains(a.Before, "(discarded)"):
		return "to discard mail, add an account whose Sieve script is 'discard;' with 'trivet sieve set --activate'"
	case slices.ContainsFunc(a.Before, func(name string) bool { return strings.HasPrefix(name, "(") }):
		return "Trivet has no recipient in brackets, so lead that mail to an account with 'trivet alias add'"
	}
	return "correct recipients with 'trivet alias set' or 'trivet forward'"
}
