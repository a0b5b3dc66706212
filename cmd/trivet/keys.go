package main

import (
	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	encryptioncmd "trivet/internal/feature/encryption/cmd"
)

// withKeys wraps the commands that write into a data directory, so that they have its key.
func (c nodeCommands) withKeys(root *cobra.Command) {
	for _, name := range []string{"setup", "cluster join"} {
		wrapCommand(root, name, func(run runFunc) runFunc {
			return func(cmd *cobra.Command, args []string) error {
				return encryptioncmd.Creating(c.Invocation, cmd, func() error { return run(cmd, args) })
			}
		})
	}

	for name, open := range map[string]func(*cli.Invocation, *cobra.Command) error{
		"verify":          encryptioncmd.OpenGiven,
		"cluster recover": encryptioncmd.OpenGiven,
		"import imap":     openForJournal,
		"import maildir":  openForJournal,
		"import mbox":     openForJournal,
	} {
		encryptioncmd.AddKeyFlags(commandAt(root, name))
		wrapCommand(root, name, func(run runFunc) runFunc {
			return func(cmd *cobra.Command, args []string) error {
				if err := open(c.Invocation, cmd); err != nil {
					return err
				}
				return run(cmd, args)
			}
		})
	}
}

// openForJournal loads the key for an import whose journal is in the data directory.
func openForJournal(c *cli.Invocation, cmd *cobra.Command) error {
	if journal, _ := cmd.Flags().GetString("journal"); journal != "" {
		return nil
	}
	return encryptioncmd.OpenIfEncrypted(c, cmd)
}
