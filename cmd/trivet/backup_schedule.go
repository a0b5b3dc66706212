package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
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
		"also ship every change within seconds, so that any second can be restored")
	off := cmd.Flags().Bool("off", false, "turn scheduled backups off")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		change := *off || len(args) > 0 || slices.ContainsFunc(scheduleFlags, cmd.Flags().Changed)
		if *off && len(args) > 0 {
			return cli.UsageOf(cmd, errors.New("give either DEST or --off, not both"))
		}
		if change && !*off {
			if err := c.fillPlan(cmd, &in, strings.Join(args, ""), o); err != nil {
				return err
			}
		} else {
			in = backups.Plan{}
		}
		if change {
			var tried backups.Trial
			if err := c.Ask(cmd.Context(), "backup.set", in, &tried); err != nil {
				return err
			}
			for _, id := range tried.Untried {
				fmt.Fprintf(c.Err,
					"warning: node %s could not test the destination; run this again when it is back\n",
					id)
			}
		}
		return cli.Call(c.Invocation, cmd, "backup.status", control.Nothing{}, backupStatusText)
	}
	return cmd
}

var scheduleFlags = []string{"every", "days", "weeks", "months", "rate", "recipient", "plain", "continuous"}

// inheritSchedule fills in the settings that the command line omits from the current schedule.
func inheritSchedule(cmd *cobra.Command, p *backups.Plan, before backups.Schedule) {
	p.Where = cmp.Or(p.Where, before.Where)
	cli.Inherit(cmd, "every", &p.Every, before.Every)
	cli.Inherit(cmd, "days", &p.Keep.Days, before.Keep.Days)
	cli.Inherit(cmd, "weeks", &p.Keep.Weeks, before.Keep.Weeks)
	cli.Inherit(cmd, "months", &p.Keep.Months, before.Keep.Months)
	cli.Inherit(cmd, "rate", &p.Rate, before.Rate)
	cli.Inherit(cmd, "continuous", &p.Continuous, before.Continuous)
	if !p.Plain {
		cli.Inherit(cmd, "recipient", &p.Recipients, before.Recipients)
	}
}

// fillPlan completes p from the command line and the current schedule. The node tests the
// destination later.
func (c backupCommands) fillPlan(
	cmd *cobra.Command, p *backups.Plan, where string, o backupOptions,
) error {
	p.Where, p.Recipients, p.Rate, p.Plain = where, o.recipients, int64(o.rate), o.plain
	var before backups.Status
	if err := c.Ask(cmd.Context(), "backup.status", control.Nothing{}, &before); err != nil {
		return err
	}
	if before.Schedule.Where != "" {
		inheritSchedule(cmd, p, before.Schedule)
	} else if where == "" {
		return cli.UsageOf(cmd, errors.New("there is no schedule to change: give a DEST"))
	}
	if err := checkKeep(cmd, p.Keep); err != nil {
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
	if err == nil {
		p.Access = *access
	}
	return err
}

func backupStatusText(w io.Writer, s backups.Status) {
	switch {
	case s.Schedule.Where == "":
		fmt.Fprintln(w, "schedule\tnone; see 'trivet backup schedule --help'")
	default:
		fmt.Fprintf(w, "schedule\tevery %v to %s\n", time.Duration(s.Schedule.Every),
			s.Schedule.Where)
		fmt.Fprintf(w, "kept\tall for two days, then the last of %d days, %d weeks and %d months\n",
			s.Schedule.Keep.Days, s.Schedule.Keep.Weeks, s.Schedule.Keep.Months)
		if len(s.Schedule.Recipients) > 0 {
			fmt.Fprintf(w, "read by\t%s\n", strings.Join(s.Schedule.Recipients, ", "))
		}
		fmt.Fprintf(w, "next\t%s\n", s.Next.Local().Format(time.DateTime))
	}
	if r := s.Restorable; !r.From.IsZero() {
		fmt.Fprintf(w, "restorable\t%s to %s (index %d)\n", r.From.Local().Format(time.DateTime),
			r.Until.Local().Format(time.DateTime), r.Index)
	} else if s.Schedule.Continuous {
		fmt.Fprintln(w, "restorable\tto any second, shortly after the next backup")
	}
	if s.Restorable.Error != "" {
		fmt.Fprintf(w, "failed\tshipping the log: %s\n", s.Restorable.Error)
	}
	if s.Last.Backup.ID != "" {
		fmt.Fprintf(w, "last\t%s to %s\n", s.Last.Backup.Time.Local().Format(time.DateTime),
			s.Last.Where)
	}
	if !s.Failure.At.IsZero() {
		fmt.Fprintf(w, "failed\t%s: %s\n", s.Failure.At.Local().Format(time.DateTime),
			s.Failure.Error)
	}
}
