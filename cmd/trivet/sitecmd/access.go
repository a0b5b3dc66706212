package sitecmd

import (
	"fmt"
	"io"
	"time"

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
		return cli.Call(c.Invocation, cmd, "site.grant", in, printSite)
	}
	return cmd
}

func (c siteCommands) tokenCommand() *cobra.Command {
	add := cli.DeclaredAs[newToken](c.Invocation, "site.token.add", "add NAME LABEL",
		"Create a token, and show it once", func(w io.Writer, t sites.Token) { fmt.Fprintln(w, t.Secret) })
	group := cli.Group("token", "Deploy tokens: each can deploy to one site and nothing else")
	group.AddCommand(add,
		cli.DeclaredAs[tokenLabel](c.Invocation, "site.token.remove", "remove NAME LABEL",
			"Revoke a token", printRevokedToken))
	return group
}

type tokenLabel struct {
	Name  string `json:"name"`
	Label string `json:"label"`
}

type newToken struct {
	tokenLabel
	Valid time.Duration `json:"valid" help:"how long it works; by default until it is removed"`
}

func printRevokedToken(w io.Writer, out control.Removed) {
	fmt.Fprintf(w, "token %s is revoked\n", out.Removed)
}
