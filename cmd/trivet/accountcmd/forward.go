package accountcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/paging"
	"trivet/storage"
)

func (c addressCommands) forwardCommand() *cobra.Command {
	forward := cli.Group("forward", "Mail forwarding")
	forward.AddCommand(
		c.forwardAddCommand(),
		cli.Command("list", "List the accounts whose mail is forwarded", 0, 0, c.forwardList),
		cli.Command("remove ADDRESS", "Stop forwarding the mail of an account", 1, 1,
			c.forwardRemove),
	)
	return forward
}

func (c addressCommands) forwardAddCommand() *cobra.Command {
	cmd := cli.Command("add ADDRESS TARGET...",
		"Forward the mail of an account, replacing any earlier targets", 2, cli.Unlimited, nil)
	keep := cmd.Flags().Bool("keep", false, "also keep a copy in the account; if not given, unchanged")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		addresses, err := addressArguments(args)
		if err != nil {
			return err
		}
		in := map[string]any{"address": addresses[0], "targets": addresses[1:], "keep": *keep}
		cli.OmitUnset(cmd, in, "keep")
		return cli.Call(c.Invocation, cmd, "forward.set", in, func(w io.Writer, out storage.Forward) {
			fmt.Fprintf(w, "mail for %s goes to %s\n", out.Address, forwardText(out))
		})
	}
	return cmd
}

func forwardText(f storage.Forward) string {
	text := strings.Join(f.Targets, ", ")
	if f.Keep {
		text += " (a copy is kept)"
	}
	return text
}

// forwardList adds to its text the rules, scripts and hooks that pass mail on, unless a page is asked for.
func (c addressCommands) forwardList(cmd *cobra.Command, _ []string) error {
	var accounts []accountpart.Summary
	if !c.JSON && paging.From(cmd.Context()) == (paging.Request{}) {
		if err := c.Ask(cmd.Context(), manage.ListAccounts.Name, accountpart.Columns{Forwarding: true}, &accounts); err != nil {
			return err
		}
	}

	return cli.Call(c.Invocation, cmd, "forward.list", control.Nothing{}, func(w io.Writer, forwards []storage.Forward) {
		printForwards(w, forwards)
		printOtherForwarding(w, accounts)
	})
}

func printOtherForwarding(w io.Writer, accounts []accountpart.Summary) {
	for _, a := range accounts {
		for _, e := range a.Forwarding {
			if e.Kind != "forward" {
				fmt.Fprintf(w, "%s\tby the %s\n", a.Address, escaped(e.String()))
			}
		}
	}
}

func printForwards(w io.Writer, forwards []storage.Forward) {
	for _, f := range forwards {
		fmt.Fprintf(w, "%s\t%s\n", f.Address, forwardText(f))
	}
}

func (c addressCommands) forwardRemove(cmd *cobra.Command, args []string) error {
	address, err := cli.AddressArgument(args[0])
	if err != nil {
		return err
	}
	if err := c.Ask(cmd.Context(), "forward.set", storage.Forward{Address: address},
		&storage.Forward{}); err != nil {
		return err
	}

	defer accountCommands(c).warnOfForwarding(cmd, address)
	return c.Print(control.Removed{Removed: address}, cli.Line("the forward of %s is removed", address))
}
