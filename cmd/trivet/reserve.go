package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"trivet/node/transfer"
)

// guardDiskReserve wraps the export and import commands so that they stop before they use the disk
// space that the running node reserves for mail.
func (c nodeCommands) guardDiskReserve(root *cobra.Command) {
	lastArgument := func(_ *cobra.Command, args []string) string { return args[len(args)-1] }
	for name, target := range map[string]func(*cobra.Command, []string) string{
		"export maildir":  lastArgument,
		"export mbox":     lastArgument,
		"database export": lastArgument,
		"import imap":     c.importTarget,
		"import maildir":  c.importTarget,
		"import mbox":     c.importTarget,
		"database import": c.importTarget,
	} {
		wrapCommand(root, name, func(run runFunc) runFunc {
			return func(cmd *cobra.Command, args []string) error {
				disk := transfer.Reserve(cmd.Context(), c.Dir)
				return disk.Guard(cmd.Context(), target(cmd, args), func(ctx context.Context) error {
					cmd.SetContext(ctx)
					return run(cmd, args)
				})
			}
		})
	}
}

// importTarget returns where an import writes on this machine. One to another server has only
// temporary files here.
func (c nodeCommands) importTarget(cmd *cobra.Command, _ []string) string {
	if cmd.Flags().Changed("server") || cmd.Flags().Changed("connect") {
		return os.TempDir()
	}
	return string(c.Dir)
}
