// Package accountcmd has the commands for accounts, their logins and their addresses.
package accountcmd

import (
	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
)

// Commands returns the package's top-level commands.
func Commands(c *cli.Invocation) []*cobra.Command {
	return []*cobra.Command{
		accountCommands{c}.accountCommand(),
		addressCommands{c}.aliasCommand(),
		addressCommands{c}.groupCommand(),
		addressCommands{c}.forwardCommand(),
		addressCommands{c}.vacationCommand(),
		apiCommand(c),
		erasureCommand(c),
	}
}
