package flowcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/storage"
)

func (c flowCommands) secondaryCommand() *cobra.Command {
	secondary := cli.Group("secondary",
		"Domains hosted elsewhere for which this system is a secondary MX")
	add := cli.Command("add DOMAIN",
		"Accept mail for a domain while its own servers are down, and relay it", 1, 1, nil)
	everybody := add.Flags().Bool("everybody", false,
		"accept all recipients; by default they are checked with the primary MX if it is up")
	add.RunE = func(cmd *cobra.Command, args []string) error {
		in, err := cli.DomainArgument(args[0])
		if err != nil {
			return err
		}
		var out storage.Secondary
		if err := c.Ask(cmd.Context(), "secondary.add",
			storage.Secondary{Domain: in.Name, Everybody: *everybody}, &out); err != nil {
			return err
		}
		return c.Print(out, cli.Line("mail for %s is relayed to its primary MX; "+
			"publish this host as an MX with a higher preference number", out.Domain))
	}
	secondary.AddCommand(add, cli.Command("list", "List these domains", 0, 0, c.secondaryList),
		cli.Command("remove DOMAIN", "Stop accepting mail for a domain", 1, 1, c.secondaryRemove))
	return secondary
}

func (c flowCommands) secondaryList(cmd *cobra.Command, _ []string) error {
	domains := []storage.Secondary{}
	if err := c.Ask(cmd.Context(), "secondary.list", control.Nothing{}, &domains); err != nil {
		return err
	}
	return c.Print(domains, func(w io.Writer) {
		for _, d := range domains {
			who := "recipients that the primary MX accepts"
			if d.Everybody {
				who = "everybody"
			}
			fmt.Fprintf(w, "%s\t%s\n", d.Domain, who)
		}
	})
}

func (c flowCommands) secondaryRemove(cmd *cobra.Command, args []string) error {
	in, err := cli.DomainArgument(args[0])
	if err != nil {
		return err
	}
	return c.Remove(cmd, "secondary.remove", in)
}
