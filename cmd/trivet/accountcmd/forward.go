package accountcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/storage"
)

func (c addressCommands) forwardCommand() *cobra.Command {
	forward := cli.Group("forward", "Mail forwarding")
	forward.AddCommand(
		c.forwardAddCommand(),
		cli.Command("list", "List the forwards, rules, scripts and webhooks that pass mail on", 0, 0, c.forwardList),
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

func (c addressCommands) forwardList(cmd *cobra.Command, _ []string) error {
	return cli.Call(c.Invocation, cmd, "forward.list", control.Named{}, printForwards)
}

const localOnly = " (nothing goes outside while the account is disabled)"

func printForwards(w io.Writer, forwards []accountpart.Forwarding) {
	for _, f := range forwards {
		text := forwardText(storage.Forward{Targets: f.Targets, Keep: f.Keep != nil && *f.Keep})
		if f.Keep == nil {
			text = strings.TrimSpace(fmt.Sprintf("%s by the %s %s", text, f.Kind, f.Name))
		}
		if f.LocalOnly {
			text += localOnly
		}
		fmt.Fprintf(w, "%s\t%s\n", f.Address, escaped(text))
	}
}

// withForwards returns a text of one line, followed by what passes an account's mail on now.
func (c accountCommands) withForwards(cmd *cobra.Command, address, line string) func(io.Writer) {
	return func(w io.Writer) {
		fmt.Fprintln(w, line)

		var forwards []accountpart.Forwarding
		if err := c.Ask(cmd.Context(), "forward.list", control.Named{Name: address}, &forwards); err != nil {
			fmt.Fprintf(c.Err, "trivet: cannot list what passes its mail on: %v\n", err)
		}

		forwards = slices.DeleteFunc(forwards, func(f accountpart.Forwarding) bool { return f.Address != address }) // 0.7.0 lists all
		if len(forwards) > 0 {
			fmt.Fprintln(w, "\nWhat passes its mail on")
			printForwards(w, forwards)
		}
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
		accountCommands(c).withForwards(cmd, address, "the forward of "+address+" is removed"))
}
