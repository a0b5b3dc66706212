// Package sitecmd has the commands for web sites, proxies and applications.
package sitecmd

import (
	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/sites"
)

type siteCommands struct{ *cli.Invocation }

// Commands returns the package's top-level commands.
func Commands(in *cli.Invocation, throwAway ThrowAway) []*cobra.Command {
	c := siteCommands{in}
	site := cli.Group("site", "Web sites, applications and reverse proxies")
	site.AddCommand(
		c.addCommand(),
		c.deployCommand(),
		c.packCommand(),
		cli.DeclaredAs[sites.Promotion](in, "site.promote", "promote NAME FROM TO",
			"Promote a deployment to another environment", printDeployed),
		c.rollbackCommand(),
		c.WithRemoved("site", cli.DeclaredAs[control.Nothing](c.Invocation, "site.list", "list",
			"List the sites", printSites)),
		cli.DeclaredAs[control.Named](in, "site.show", "show NAME",
			"Show environments, deployments and roles", printSite),
		c.logCommand(),
		c.traceCommand(),
		c.setCommand(),
		c.devCommand(throwAway),
		c.typesCommand(),
		c.configureCommand(),
		c.attachCommand(),
		c.grantCommand(),
		c.tokenCommand(),
		c.settingsCommand(),
		c.removeCommand(),
		cli.Declared(in, sites.RestoreRemoved, cli.PrintRestored),
	)
	return []*cobra.Command{site, c.proxyCommand()}
}
