// Package domaincmd has the commands for domains, their DNS records and DKIM keys.
package domaincmd

import (
	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
)

// Commands returns the package's top-level commands.
func Commands(c *cli.Invocation) []*cobra.Command {
	return []*cobra.Command{
		domainCommands{c}.domainCommand(),
	}
}
