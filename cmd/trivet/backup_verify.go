package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
	"trivet/node/config"
)

func (c backupCommands) backupVerifyCommand() *cobra.Command {
	cmd := cli.Command("verify DEST", "Verify the checksums of backups, and their log; no key is needed", 1, 1,
		nil)
	at := cmd.Flags().String("at", "",
		"ID of a backup, or a time: check only the last one up to then; empty: all")
	quiet := cmd.Flags().Bool("quiet", false, "no progress bar")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		found, err := c.verifyBackups(cmd.Context(), args[0], *at, *quiet)
		if err != nil {
			return err
		}

		err = c.Print(found, func(w io.Writer) {
			fmt.Fprintf(w, "backups\t%d\nobjects\t%d, %s\n", found.Backups, found.Objects,
				config.Size(found.Octets).Rounded())
			for _, r := range found.Ranges {
				fmt.Fprintf(w, "restorable\t%s\n", r)
				if len(found.Damaged) > 0 {
					fmt.Fprintf(w, "\twith --at %s@TIME, which avoids the damaged backups\n", r.Backup)
				}
			}

			for _, p := range found.Problems {
				fmt.Fprintf(w, "problem\t%s\n", p)
			}

			for _, id := range found.Damaged {
				fmt.Fprintf(w, "damaged\t%s\n", id)
			}

			if len(found.Problems) == 0 {
				fmt.Fprintln(w, "problems\tnone")
			}
		})

		return errors.Join(err, verdictOn(found, *at == ""))
	}
	return cmd
}

// verdictOn returns an error with the next step if a check, of all backups or one, has found problems.
func verdictOn(found backup.Checked, all bool) error {
	switch {
	case len(found.Problems) == 0:
		return nil
	case found.Unrecorded != "":
		return fmt.Errorf("backups are damaged, and the next one would build on them, because the damage "+
			"cannot be marked: %s; verify again with the right to write", found.Unrecorded)
	case len(found.Damaged) > 0 && (found.Unrestorable != "" || !all):
		return errors.New("backups are damaged: back up again, which replaces the damaged objects")
	case found.Unrestorable != "":
		return errors.New("the newest state cannot be restored in full: " + found.Unrestorable)
	case len(found.Damaged) == 0 && len(found.Ranges) > 0:
		return errors.New("only the ranges shown can be restored to the second; a new backup starts a new range")
	}

	return errors.New("the newest state can be restored, but other backups are damaged; see 'trivet backup remove'")
}

// verifyBackups checks the backup that at selects, or all, and reports the result to the node. Damage
// is listed in found; a location without backups is an error.
func (c backupCommands) verifyBackups(
	ctx context.Context, location, at string, quiet bool,
) (found backup.Checked, err error) {
	repository, err := openBackups(location, backup.Keys{})
	if err != nil {
		return found, err
	}

	bar := cli.NewProgressBar(c.Err, quiet || c.JSON)
	progress := func(done, of int64) { bar.Reach("checking, MiB", int(done>>20), int(of>>20)) }

	chosen, err := chooseBackups(ctx, repository, at)
	if err != nil {
		return found, err
	}

	c.warnIncomplete(chosen...)
	if at == "" {
		found, err = repository.Verify(ctx, backup.Share{}, progress)
	} else {
		found, err = repository.Check(ctx, chosen, progress)
	}

	bar.End()
	if err != nil {
		return found, err
	}

	c.warnUnrecorded(c.node().NoteCheck(ctx, repository, found, at == ""))
	if found.Backups == 0 {
		_, err = repository.Find(ctx, "")
	}
	return found, err
}

// chooseBackups returns the backup that at selects, or all if at is empty.
func chooseBackups(ctx context.Context, repository *backup.Repository, at string) ([]backup.Backup, error) {
	if at == "" {
		all, _, err := repository.List(ctx)
		return all, err
	}
	one, err := repository.Find(ctx, at)
	return []backup.Backup{one}, err
}
