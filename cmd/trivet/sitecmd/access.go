package sitecmd

import (
	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/sites"
	"trivet/storage"
)

func (c siteCommands) grantCommand() *cobra.Command {
	cmd := cli.Command("grant NAME ADDRESS [viewer|deployer|owner]",
		"Give an account a role in a site; by default viewer", 2, 3, nil)
	revoke := cmd.Flags().Bool("revoke", false, "take its role away")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := sites.Grant{Name: args[0], Account: args[1], Role: storage.SiteViewer}
		if *revoke {
			in.Role = ""
		} else if len(args) > 2 {
			in.Role = storage.SiteRole(args[2])
		}
		return c.printSite(cmd, "site.grant", in)
	}
	return cmd
}

func (c siteCommands) tokenCommand() *cobra.Command {
	add := cli.Command("add NAME LABEL", "Create a token, and show it once", 2, 2, nil)
	valid := add.Flags().Duration("valid", 0, "how long it works; by default until it is removed")
	add.RunE = func(cmd *cobra.Command, args []string) error {
		token := sites.Token{Name: args[0], Label: args[1], Valid: *valid}
		if err := c.Ask(cmd.Context(), "site.token.add", token, &token); err != nil {
			return err
		}
		return c.Print(token, cli.Line("%s", token.Secret))
	}
	group := cli.Group("token", "Tokens that can deploy to one site and nothing else")
	group.AddCommand(add, cli.Command("remove NAME LABEL", "Revoke a token", 2, 2, c.removeToken))
	return group
}

func (c siteCommands) removeToken(cmd *cobra.Command, args []string) error {
	var out control.Removed
	if err := c.Ask(cmd.Context(), "site.token.remove",
		sites.Token{Name: args[0], Label: args[1]}, &out); err != nil {
		return err
	}
	return c.Print(out, cli.Line("token %s is revoked", out.Removed))
}
