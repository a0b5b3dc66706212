package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
	"trivet/internal/base/partial"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/control"
)

func (c backupCommands) backupScheduleCommand() *cobra.Command {
	cmd := cli.Command("schedule [DEST]", "Schedule backups to DEST, or show their status", 0, 1,
		nil)
	in := backups.Plan{
		Schedule: backups.Schedule{
			Every: config.Duration(24 * time.Hour),
			Keep:  backup.Keep{Days: 7, Weeks: 4, Months: 12},
		},
	}
	var o backupOptions
	o.flags(cmd)
	cmd.Flags().Var(&in.Every, "every", "time between two backups, at least 10m")
	keepFlags(cmd, &in.Keep)
	cmd.Flags().BoolVar(&in.Continuous, "continuous", false,
		"also ship every change within seconds, for point-in-time recovery")
	cmd.Flags().IntVar(&in.VerifyDays, "verify-days", backups.DefaultVerifyDays,
		"read everything back within this many days, an equal share each day")
	cmd.Flags().BoolVar(&in.NewDisk, "new-disk", false, "accept a new, empty disk at the scheduled directory")
	off := cmd.Flags().Bool("off", false, "turn scheduled backups off; the next schedule keeps their values")
	cli.ExplainInitialDefaults(cmd)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := refuseGuessedCommand(cmd, args); err != nil {
			return err
		}
		if in.VerifyDays < 1 {
			return cli.UsageOf(cmd, errors.New("--verify-days must be at least 1"))
		}

		change := *off || len(args) > 0 || slices.ContainsFunc(scheduleFlags, cmd.Flags().Changed)
		if *off && len(args) > 0 {
			return cli.UsageOf(cmd, errors.New("give either DEST or --off, not both"))
		}

		operation := "backup.set"
		if change && !*off {
			operation = partial.Name(operation, cmd.Flags(), "off")
			if err := c.fillPlan(cmd, &in, strings.Join(args, ""), o); err != nil {
				return err
			}
		} else {
			in = backups.Plan{}
		}

		if change {
			var tried backups.Trial
			if err := c.Ask(cmd.Context(), operation, in, &tried); err != nil {
				return err
			}

			for _, id := range tried.Untried {
				fmt.Fprintf(c.Err,
					"warning: node %s could not test the destination; run this again when it is back\n",
					id)
			}
			if tried.Expiring != nil {
				fmt.Fprintf(c.Err, "warning: the retention is now shorter: %d backups will be removed with the next backup\n",
					*tried.Expiring)
			}
		}
		return c.showStatus(cmd)
	}
	return cmd
}

var scheduleFlags = []string{
	"every", "days", "weeks", "months", "rate", "recipient", "plain", "continuous", "verify-days", "new-disk",
}

// fillPlan completes p from the command line, and checks it. The node tests the
// destination later.
func (c backupCommands) fillPlan(
	cmd *cobra.Command, p *backups.Plan, where string, o backupOptions,
) error {
	p.Where = where
	p.Recipients = o.recipients
	p.Rate = int64(o.rate)
	p.Plain = o.plain

	var before backups.Status
	if err := c.Ask(cmd.Context(), "backup.status", control.Nothing{}, &before); err != nil {
		return err
	}

	former := before.Schedule
	if former.Where == "" {
		if where == "" {
			return cli.UsageOf(cmd, errors.New("there is no schedule to change: give a DEST"))
		}
		former = before.Paused.Schedule
	}

	keep := p.Keep // only for the check of the usage: the node keeps what is omitted
	if former.Where != "" {
		cli.Inherit(cmd, "days", &keep.Days, former.Keep.Days)
		cli.Inherit(cmd, "weeks", &keep.Weeks, former.Keep.Weeks)
		cli.Inherit(cmd, "months", &keep.Months, former.Keep.Months)
	}

	if err := checkKeep(cmd, keep); err != nil {
		return err
	}
	if time.Duration(p.Every) < backups.LeastBackupInterval {
		return cli.UsageOf(cmd, fmt.Errorf("--every must be at least %v", backups.LeastBackupInterval))
	}
	if where == "" {
		return nil // the node already has the destination's credentials
	}
	if !backup.Remote(where) {
		var err error
		p.Where, err = filepath.Abs(where)
		return err
	}

	access, err := backup.AccessFromEnvironment()
	if err != nil {
		return err
	}
	p.Access = *access
	return nil
}
