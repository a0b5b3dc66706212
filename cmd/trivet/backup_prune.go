package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/gate"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/control"
)

// keepFlags adds the retention flags --days, --weeks and --months.
func keepFlags(cmd *cobra.Command, keep *backup.Keep) {
	flags := cmd.Flags()
	flags.IntVar(&keep.Days, "days", keep.Days, "keep the last backup of each of this many days")
	flags.IntVar(&keep.Weeks, "weeks", keep.Weeks, "keep the last backup of each of this many weeks")
	flags.IntVar(&keep.Months, "months", keep.Months,
		"keep the last backup of each of this many months")
}

func checkKeep(cmd *cobra.Command, keep backup.Keep) error {
	if min(keep.Hours, keep.Days, keep.Weeks, keep.Months) < 0 || keep == (backup.Keep{}) {
		return cli.UsageOf(cmd,
			errors.New("specify how many backups to keep with --days, --weeks or --months"))
	}
	return nil
}

func (c backupCommands) backupPruneCommand() *cobra.Command {
	cmd := cli.Command("prune DEST", "Remove old backups, and the data that no other backup uses", 1, 1, nil)
	var keep backup.Keep
	keepFlags(cmd, &keep)
	cmd.Flags().IntVar(&keep.Hours, "hours", 0, "keep all backups up to this many hours old")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkKeep(cmd, keep); err != nil {
			return err
		}

		var clock gate.ClockStatus
		if c.Ask(cmd.Context(), "clock.show", control.Nothing{}, &clock) == nil && (clock.Jumped || clock.Disagree != nil) {
			return fmt.Errorf("nothing is removed, because %w", gate.ErrClock)
		}

		repository, err := openBackups(args[0], backup.Keys{})
		if err != nil {
			return err
		}
		defer c.afterRemoval(cmd.Context(), repository)
		return c.printPruned(repository.Prune(cmd.Context(), keep))
	}
	return cmd
}

func (c backupCommands) backupRemoveCommand() *cobra.Command {
	cmd := cli.Command("remove DEST [ID...]", "Remove backups, and the data that no other backup uses", 1, cli.Unlimited, nil)
	plain := cmd.Flags().Bool("plain", false, "remove all backups and log segments that are not encrypted")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *plain == (len(args) > 1) {
			return cli.UsageOf(cmd, errors.New("give either IDs or --plain"))
		}

		repository, err := openBackups(args[0], backup.Keys{})
		if err != nil {
			return err
		}
		defer c.afterRemoval(cmd.Context(), repository)

		if *plain {
			return c.printPruned(c.removePlain(cmd.Context(), repository))
		}
		return c.printPruned(repository.Remove(cmd.Context(), args[1:]))
	}
	return cmd
}

// removePlain removes the plain copies at a destination, once an encrypted backup has replaced them.
func (c backupCommands) removePlain(ctx context.Context, repository *backup.Repository) (backup.Pruned, error) {
	var status backups.Status
	if err := c.Ask(ctx, "backup.status", control.Nothing{}, &status); err != nil {
		return backup.Pruned{}, err
	}

	switch {
	case len(status.Last.Backup.Recipients) == 0:
		return backup.Pruned{}, errors.New("nothing is removed, because the last backup is not encrypted; back up with --recipient first")
	case status.Schedule.Where == repository.String() && len(status.Schedule.Recipients) == 0:
		return backup.Pruned{}, errors.New("nothing is removed, because the schedule writes plain backups there; give it --recipient first")
	}
	return repository.RemovePlain(ctx)
}

// afterRemoval tells the node what is left, and warns if the bucket keeps what was removed.
func (c backupCommands) afterRemoval(ctx context.Context, repository *backup.Repository) {
	c.node().NoteKept(ctx, repository)
	if repository.Versioning(ctx).Unbounded() {
		c.warn(errors.New(unboundedVersions))
	}
}

func (c backupCommands) printPruned(pruned backup.Pruned, err error) error {
	if err != nil {
		return err
	}
	return c.Print(pruned, cli.Line("removed %d backups and %d unused objects, %s",
		len(pruned.Backups), pruned.Objects, config.Size(pruned.Octets).Rounded()))
}
