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
		var out storage.Forward
		if err := c.Ask(cmd.Context(), "forward.set", in, &out); err != nil {
			return err
		}
		return c.Print(out, cli.Line("mail for %s goes to %s", out.Address, forwardText(out)))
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

func (c addressCommands) forwardList(cmd *cobra.Command, _ []string) error {
	forwards := []storage.Forward{}
	if err := c.Ask(cmd.Context(), "forward.list", control.Nothing{}, &forwards); err != nil {
		return err
	}
	return c.Print(forwards, func(w io.Writer) {
		for _, f := range forwards {
			fmt.Fprintf(w, "%s\t%s\n", f.Address, forwardText(f))
		}
	})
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
