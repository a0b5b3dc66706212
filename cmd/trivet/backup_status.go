package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/health"
)

func (c backupCommands) backupStatusCommand() *cobra.Command {
	return cli.DeclaredAs[control.Nothing](c.Invocation, "backup.status", "status",
		"Show the last backup, the last verification and what can be restored", backupStatusText)
}

func (c backupCommands) showStatus(cmd *cobra.Command) error {
	return cli.Call(c.Invocation, cmd, "backup.status", control.Nothing{}, backupStatusText)
}

func (c backupCommands) backupClaimCommand() *cobra.Command {
	return cli.Command("claim [DEST]", "Choose this server as the writer of DEST, or of the scheduled destination", 0, 1,
		func(cmd *cobra.Command, args []string) error {
			if err := c.claim(cmd, args); err != nil {
				return err
			}
			return c.showStatus(cmd)
		})
}

// claim makes this server the writer of the destination in args, or else of the scheduled one.
func (c backupCommands) claim(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return c.node().Do(cmd.Context(), "backup.claim", control.Nothing{}, &control.Nothing{})
	}

	repository, err := openBackups(args[0], backup.Keys{})
	if err != nil {
		return err
	}
	return c.node().Claim(cmd.Context(), repository)
}

func localSecond(t time.Time) string { return t.Local().Format(time.DateTime) }

func backupStatusText(w io.Writer, s backups.Status) {
	scheduleText(w, s)
	if s.Last.Backup.ID != "" {
		fmt.Fprintf(w, "last\t%s to %s\n", localSecond(s.Last.Backup.Time), s.Last.Where)
		verifiedText(w, s)
	}

	restorableText(w, s)
	drillsText(w, s)
	fmt.Fprintf(w, "history\t%s\n", s.History)

	if s.Last.Backup.Signer != "" {
		fmt.Fprintf(w, "signer\t%s\n", s.Last.Backup.Signer)
	}

	if !s.Failure.At.IsZero() {
		fmt.Fprintf(w, "failed\t%s: %s\n", localSecond(s.Failure.At), s.Failure.Error)
	} else if f := s.Finding; f != nil && f.Status != health.OK {
		fmt.Fprintf(w, "%s\t%s\n\t%s\n", f.Status, f.Found, f.Advice)
	}
}

func scheduleText(w io.Writer, s backups.Status) {
	if s.Schedule.Where == "" {
		fmt.Fprintln(w, "schedule\tnone; see 'trivet backup schedule --help'")
		if former := s.Paused.Schedule; former.Where != "" {
			scheduleValuesText(w, "turned off", former)
		}
		return
	}

	scheduleValuesText(w, "schedule", s.Schedule)
	if s.Versioning.Unbounded() {
		fmt.Fprintf(w, "versions\t%s\n", unboundedVersions)
	}
	fmt.Fprintf(w, "next\t%s\n", localSecond(s.Next))
}

func scheduleValuesText(w io.Writer, label string, s backups.Schedule) {
	fmt.Fprintf(w, "%s\tevery %v to %s", label, time.Duration(s.Every), s.Where)
	if s.Continuous {
		fmt.Fprint(w, ", and continuously")
	}

	fmt.Fprintf(w, "\nkept\tall for two days, then the last of %d days, %d weeks and %d months\n",
		s.Keep.Days, s.Keep.Weeks, s.Keep.Months)
	if len(s.Recipients) > 0 {
		fmt.Fprintf(w, "read by\t%s\n", strings.Join(s.Recipients, ", "))
	}
}

const unboundedVersions = "the bucket is versioned, so deleting frees nothing; " +
	"add a lifecycle rule that expires old versions"

func verifiedText(w io.Writer, s backups.Status) {
	c := s.Checked
	switch {
	case c.At.IsZero():
		fmt.Fprintln(w, "verified\tnever; see 'trivet backup verify --help'")
		return
	case c.Error != "":
		fmt.Fprintf(w, "verified\t%s: failed: %s\n", localSecond(c.At), c.Error)
	case len(c.Found.Problems) > 0:
		fmt.Fprintf(w, "verified\t%s: problems, among them: %s\n", localSecond(c.At), c.Found.Problems[0])
	default:
		fmt.Fprintf(w, "verified\t%s: no problems, %s read\n", localSecond(c.At), config.Size(c.Found.Octets).Rounded())
	}

	if c.Full.IsZero() {
		fmt.Fprintln(w, "\tnot everything has been read back yet")
	} else if !c.Full.Equal(c.At) {
		fmt.Fprintf(w, "\teverything had been read back by %s\n", localSecond(c.Full))
	}
}

func restorableText(w io.Writer, s backups.Status) {
	if r := s.Restorable; !r.From.IsZero() {
		fmt.Fprintf(w, "restorable\t%s to %s (index %d)\n", localSecond(r.From), localSecond(r.Until), r.Index)
	} else if s.Schedule.Continuous {
		fmt.Fprintln(w, "restorable\tto any second, shortly after the next backup")
	}

	if k := s.Kept; k.Count > 0 {
		fmt.Fprintf(w, "restorable\tbackups from %s to %s (%d)\n", localSecond(k.From), localSecond(k.Until), k.Count)
	}
	if s.Restorable.Error != "" {
		fmt.Fprintf(w, "failed\tshipping the log: %s\n", s.Restorable.Error)
	}
}

func drillsText(w io.Writer, s backups.Status) {
	if s.Drills.Every > 0 {
		fmt.Fprintf(w, "restore tests\tevery %v on node %s\n", time.Duration(s.Drills.Every), s.Drills.Node)
	}

	if d := s.Drilled; d.Error != "" {
		fmt.Fprintf(w, "last restore test\t%s: failed\n", localSecond(d.At))
	} else if !d.At.IsZero() {
		fmt.Fprintf(w, "last restore test\t%s: restored in %v\n", localSecond(d.At), drillDuration(d))
	}
}
