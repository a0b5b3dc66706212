package accountcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/storage"
)

func (c addressCommands) forwardCommand() *cobra.Command {
	forward := cli.Group("forward", "Mail forwarding")
	forward.AddCommand(
		c.forwardAddCommand(),
		cli.DeclaredAs[control.Nothing](c.Invocation, "forward.list", "list",
			"List the accounts whose mail is forwarded", printForwards),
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
	return c.Print(control.Removed{Removed: address},
		cli.Line("mail for %s is no longer forwarded", address))
}
