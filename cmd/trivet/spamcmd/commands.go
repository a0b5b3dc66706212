// Package spamcmd has the commands for the spam filter and for checks of messages.
package spamcmd

import (
	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
)

// Commands returns the package's top-level commands.
func Commands(c *cli.Invocation) []*cobra.Command {
	return []*cobra.Command{
		spamCommands{c}.spamCommand(),
		spamCommands{c}.checkCommand(),
	}
}
