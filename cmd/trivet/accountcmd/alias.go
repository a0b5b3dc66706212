package accountcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/manage"
	"trivet/storage"
)

// addressCommands are the commands for aliases, groups, forwards and automatic replies.
type addressCommands struct{ *cli.Invocation }

func (c addressCommands) aliasCommand() *cobra.Command {
	alias := cli.Group("alias", "Aliases: further addresses for local or remote recipients")
	alias.AddCommand(
		cli.Declared(c.Invocation, manage.AddAlias, printAlias),
		cli.Declared(c.Invocation, manage.SetAlias, printAlias),
		cli.Declared(c.Invocation, manage.ListAliases, func(w io.Writer, all []storage.Alias) {
			for _, a := range all {
				fmt.Fprintf(w, "%s\t%s\n", a.Address, strings.Join(a.Targets, ", "))
			}
		}),
		cli.Declared(c.Invocation, manage.RemoveAlias, cli.PrintRemoved),
	)
	return alias
}

func printAlias(w io.Writer, a storage.Alias) {
	fmt.Fprintf(w, "mail for %s goes to %s\n", a.Address, strings.Join(a.Targets, ", "))
}
