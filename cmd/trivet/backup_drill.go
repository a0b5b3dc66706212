package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/internal/feature/encryption"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/transfer"
)

// drillOptions holds the flags of 'backup restore-test'.
type drillOptions struct {
	backups.DrillSchedule
	at         string
	off, quiet bool
}

func (c backupCommands) backupDrillCommand() *cobra.Command {
	cmd := cli.Command("restore-test [SOURCE]", "Restore into a temporary directory, check the result, and time it", 0, 1, nil)
	var o drillOptions
	flags := cmd.Flags()
	flags.StringVar(&o.at, "at", "", "as for 'trivet restore'; empty: the newest state")
	flags.StringVar(&o.Identity, "identity", "", "file with the secret key of an encrypted backup")
	flags.StringVar(&o.Work, "work", "", "directory with room for the whole state; "+
		"empty: the data directory, or with SOURCE the system's temporary one")
	flags.Var(&o.Every, "every", "have this node test the scheduled backups at this interval, at least 1h")
	flags.BoolVar(&o.off, "off", false, "turn scheduled restore tests off")
	flags.BoolVar(&o.quiet, "quiet", false, "no progress bar")
	cli.HideDefaults(cmd, "every")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := makeAbsolute(&o.Identity, &o.Work); err != nil {
			return err
		}

		switch {
		case !o.off && !flags.Changed("every"):
			return c.drill(cmd.Context(), args, o)
		case len(args) > 0 || o.at != "":
			return cli.UsageOf(cmd, errors.New("scheduled restore tests use the newest scheduled backup: leave out SOURCE and --at"))
		case o.off == (o.Every != 0):
			return cli.UsageOf(cmd, errors.New("give either an interval with --every, or --off"))
		}

		if err := c.node().Do(cmd.Context(), "backup.drills", o.DrillSchedule, &control.Nothing{}); err != nil {
			return err
		}
		return c.showStatus(cmd)
	}
	return cmd
}

// makeAbsolute resolves the paths that are not empty.
func makeAbsolute(paths ...*string) (err error) {
	for _, path := range paths {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	return nil
}

// drill runs a trial restore from the source in args, or else from the default one, and prints the
// result. A failed drill is an error.
func (c backupCommands) drill(ctx context.Context, args []string, o drillOptions) (err error) {
	var result backups.Drilled
	if len(args) > 0 {
		result, err = c.drillHere(ctx, args[0], o)
	} else {
		result, err = c.drillDefault(ctx, o)
	}

	switch {
	case err != nil:
		return keyHint(err)
	case result.Error != "":
		return fmt.Errorf("the restore test failed: %s; see 'trivet backup verify %s'", result.Error, result.Where)
	}
	return c.Print(result, func(w io.Writer) { drilledText(w, result) })
}

// drillDefault drills the scheduled backups in the node, which has their credentials, or else the
// destination of the last backup.
func (c backupCommands) drillDefault(ctx context.Context, o drillOptions) (result backups.Drilled, err error) {
	var status backups.Status
	if err := c.Ask(ctx, "backup.status", control.Nothing{}, &status); err != nil {
		return result, err
	}
	if status.Schedule.Where == "" && status.Last.Where != "" {
		return c.drillHere(ctx, status.Last.Where, o)
	}

	var key []byte
	if o.Identity != "" {
		if key, err = textfile.ReadFile(o.Identity); err != nil {
			return result, err
		}
	}

	err = c.node().Do(ctx, "backup.drill", backups.DrillRequest{At: o.at, Identity: string(key), Work: o.Work}, &result)
	return result, err
}

// drillHere performs a drill in this process, which needs no node.
func (c backupCommands) drillHere(ctx context.Context, location string, o drillOptions) (result backups.Drilled, _ error) {
	keys, err := readIdentity(o.Identity)
	if err != nil {
		return result, err
	}

	repository, err := openBackups(location, keys)
	if err != nil {
		return result, err
	}

	encryption.OpenForScratch(string(c.Dir))
	private, err := os.MkdirTemp(o.Work, "trivet-drill-")
	if err != nil {
		return result, err
	}
	defer os.Remove(private)

	bar := restoreBar{cli.NewProgressBar(c.Err, o.quiet || c.JSON)}
	defer bar.End()

	d := backups.Drill{Repository: repository, At: o.at, Work: private, Disk: transfer.Reserve(ctx, c.Dir),
		Progress: bar.Restoring, Warn: c.warn}
	if result, err = d.Run(ctx); err == nil && o.at == "" {
		c.warnUnrecorded(c.node().NoteDrill(ctx, result))
	}
	return result, err
}

func drillDuration(d backups.Drilled) time.Duration {
	return time.Duration(d.Seconds * float64(time.Second)).Round(10 * time.Millisecond)
}

func drilledText(w io.Writer, d backups.Drilled) {
	fmt.Fprintf(w, "restored\tthe state of %s (index %d), from backup %s\n", localSecond(d.Time), d.Index, d.Backup)
	fmt.Fprintf(w, "took\t%v for %s\n", drillDuration(d), config.Size(d.Size).Rounded())
	fmt.Fprintf(w, "checked\tall files and %d messages have their checksums\n", d.Messages)

	if d.Compared {
		fmt.Fprintln(w, "\tthe backup's tables have the checksum that was recorded with it")
	} else {
		fmt.Fprintln(w, "\tthe backup has no comparable checksum of its tables")
	}
	fmt.Fprintf(w, "checksum\t%s\n", d.Checksum)
}
