package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
	"trivet/internal/base/crypt"
	"trivet/internal/feature/encryption"
	encryptioncmd "trivet/internal/feature/encryption/cmd"
	"trivet/internal/feature/gate"
	gatecmd "trivet/internal/feature/gate/cmd"
	gatestate "trivet/internal/feature/gate/state"
	"trivet/internal/storage/reserve"
	"trivet/node"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/transfer"
	"trivet/storage"
)

// restoreResult is the JSON output of `trivet restore`.
type restoreResult struct {
	Data string `json:"data"`
	Node string `json:"node"`
	backup.Point
	Held  int  `json:"held"` // recipients whose messages were in the queue
	Trial bool `json:"trial,omitempty"`

	Waiting []gate.Waiting `json:"waiting,omitempty"`
}

func (r restoreResult) text(w io.Writer, dataFlag string) {
	fmt.Fprintf(w, "%s has the state of %s, as node %s of a cluster of its own\n", r.Data,
		r.Time.Local().Format(time.DateTime), r.Node)
	if r.Trial {
		fmt.Fprint(w, "\nIt is a test restore: people can log in, but it sends nothing, contacts nobody and lets nothing expire.\n\n")
		fmt.Fprintf(w, "  trivet serve%s\tstarts it\n", dataFlag)
		fmt.Fprintf(w, "  trivet activate%s\tlets it replace the original\n", dataFlag)
		gatecmd.PrintStillWaiting(w, r.Waiting)
		return
	}
	gatecmd.PrintStillWaiting(w, r.Waiting)

	schedule := "trivet backup schedule DEST"
	for _, waits := range r.Waiting {
		if strings.HasPrefix(waits.Fix, "trivet backup schedule ") {
			schedule = waits.Fix
		}
	}
	fmt.Fprintf(w, "\nScheduled backups are off until you run '%s%s'.\n", schedule, dataFlag)
	fmt.Fprintln(w, "The nodes that had this state before must not run any more.", thenStart(dataFlag))
	fmt.Fprintf(w, "Other nodes join with empty data directories: trivet cluster invite%s\n", dataFlag)
}

func (c backupCommands) restoreCommand() *cobra.Command {
	cmd := cli.Command("restore SOURCE",
		"Restore a node, an account's data, a database or a site from a backup", 1, 1, nil)
	flags := cmd.Flags()
	at := flags.String("at", "", "ID of a backup, a log index, or a time like '2026-01-31 15:04:05'; "+
		"without continuous backup, a time selects the last backup up to then; empty: the newest")
	identity := flags.String("identity", "", "file with the secret key of an encrypted backup")
	signer := flags.String("signer", "", "accept only backups signed with this `KEY` from 'trivet backup status', or 'any'")
	quiet := flags.Bool("quiet", false, "no progress bar")
	flags.String("tier", "", "where mail from tiered storage goes: a new `DEST`, or 'keep' to read it where it is; "+
		"empty: onto this disk")
	trial := flags.Bool("test", false, "make a test restore: a server that contacts nobody and lets nothing expire until 'trivet activate'")
	var part backups.Part
	partFlags(cmd, &part)
	flags.BoolVar(&part.Plain, "plain", false, "restore onto a disk that is not encrypted, although the backed-up node's was")
	keepClosed := flags.Bool("keep-closed", true, "with --site: refuse a deployment that admits more visitors; =false opens")
	settingFlags(cmd, config.Default())
	cmd.Long += "\nThe settings of the backed-up node override the defaults, and flags override those."

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := part.Check(); err != nil {
			return cli.UsageOf(cmd, err)
		}

		keys, err := readIdentity(*identity)
		if err != nil {
			return err
		}

		repository, err := openBackups(args[0], keys)
		if err != nil {
			return err
		}

		repository = repository.WithSigner(*signer)
		if part.Account+part.Database+part.Site != "" {
			if flags.Changed("tier") {
				return cli.UsageOf(cmd, errors.New("--tier is only for restoring a whole node"))
			}
			if *trial {
				return cli.UsageOf(cmd, errors.New("--test is only for restoring a whole node"))
			}

			encryption.OpenForScratch(string(c.Dir))
			part.Dir = c.Dir
			part.Repository = repository
			part.At = *at
			part.Opens = !*keepClosed
			part.Progress = restoreBar{cli.NewProgressBar(c.Err, *quiet || c.JSON)}

			if err = c.restorePart(cmd.Context(), &part); err == nil {
				fmt.Fprintln(c.Err, "note: restored from the state of", part.AsOf.Local().Format(time.DateTime))
			}
			return keyHint(err)
		}

		if *trial && !slices.Contains([]string{"", "keep"}, flags.Lookup("tier").Value.String()) {
			return cli.UsageOf(cmd, errors.New("a test restore writes to no tier; leave out --tier, or use --tier keep"))
		}
		if err := c.checkNotSetUp(); err != nil {
			return err
		}

		// A trial restore must not use up the disk space of a running node.
		disk := transfer.Reserve(cmd.Context(), defaultDir())
		var r restoreResult
		err = encryptioncmd.Creating(c.Invocation, cmd, func() error {
			return disk.Guard(cmd.Context(), string(c.Dir), func(ctx context.Context) (err error) {
				r, err = c.restore(ctx, repository, *at, flags, *quiet, disk)
				return err
			})
		})
		if err != nil {
			return fmt.Errorf("restore %s: %w", c.Dir, keyHint(err))
		}
		return c.Print(r, func(w io.Writer) { r.text(w, c.Dir.Flag()) })
	}
	return cmd
}

// checkNotSetUp refuses to restore a whole node over an existing one, and names both alternatives.
func (c backupCommands) checkNotSetUp() error {
	setUp, err := c.Dir.IsSetUp()
	if !setUp {
		return err
	}
	return fmt.Errorf("restore: %s is set up already; add --account, --database or --site to restore into it, "+
		"or name an empty directory with --data to restore everything", c.Dir)
}

func (c backupCommands) note(notes []string) {
	for _, note := range notes {
		fmt.Fprintln(c.Err, "note:", note)
	}
}

func keyHint(err error) error {
	if errors.Is(err, backup.ErrKey) {
		return fmt.Errorf("%w; give the secret key file with --identity", err)
	}
	return err
}

// restore fills an empty data directory from a backup. Like setup, it either succeeds completely or
// leaves nothing behind, except for a download to resume.
func (c backupCommands) restore(
	ctx context.Context, repository *backup.Repository, at string, flags *pflag.FlagSet, quiet bool,
	disk reserve.Disk,
) (r restoreResult, err error) {
	if r.Point, err = repository.Locate(ctx, at); err != nil {
		return r, err
	}
	c.warnIncomplete(r.Backup)
	alternatives, err := repository.Alternatives(ctx, r.Backup)
	c.warn(err)
	c.note(alternatives)

	release, err := repository.Lease(ctx, r.Backup)
	c.warn(err)
	defer release()

	unlock, err := c.Dir.LockEmpty()
	if err != nil {
		return r, err
	}
	defer unlock()

	contents, err := repository.Read(ctx, r.Backup, string(c.Dir))
	if err != nil {
		return r, err
	}
	defer contents.Close()

	s, err := c.restoredSettings(contents.Notes(), flags)
	if err != nil {
		return r, err
	}
	tierPlan, err := c.planTier(contents, flags, disk)
	if err != nil {
		return r, err
	}
	r.Data = string(c.Dir)
	r.Node = string(s.Node)

	bar := restoreBar{cli.NewProgressBar(c.Err, quiet || c.JSON)}
	defer bar.End()
	if backup.Remote(repository.String()) {
		err = c.download(ctx, contents.Size(), contents.Download(c.Dir.Downloads()), disk, bar)
	} else {
		err = c.checkFreeSpace(disk, contents.Size())
	}
	if err != nil {
		return r, err
	}

	mode := gatestate.Active
	r.Trial, _ = flags.GetBool("test") // false for a command without that flag
	if r.Trial {
		mode = gatestate.Trial
	}

	var made node.Recovered
	err = c.Dir.Install(s, func(partial datadir.Dir) (err error) {
		made, err = node.Restore(ctx, mode, partial, s, backups.Metered(contents, bar.Restoring),
			func(store *storage.Store) error {
				return c.adoptTier(ctx, tierPlan, store, bar, func() error { return c.replay(ctx, repository, r.Point, store, bar) })
			})
		return err
	})
	r.Held = made.Held
	r.Waiting = made.Waiting
	return r, err
}

// replay advances a restored backup to p, and warns of databases that the log could not advance.
func (c backupCommands) replay(
	ctx context.Context, repository *backup.Repository, p backup.Point, store *storage.Store, bar restoreBar,
) error {
	bar.End()
	err := backups.Replay(ctx, repository, p, store, func(done, of int64) {
		bar.Reach("replaying the log, MiB", int(done>>20), int(of>>20))
	})
	if err != nil {
		return fmt.Errorf("%w; 'trivet backup verify' shows what --at can restore", err)
	}

	all, err := store.Databases(ctx, false)
	for _, d := range all {
		if _, behind := store.Machine().BehindCopies()[d.ID]; behind && !slices.Contains(p.Backup.Lacks, d.Name) {
			fmt.Fprintf(c.Err, "warning: database %s was damaged at that time; "+
				"restore it with --database and an earlier --at\n", d.Name)
		}
	}
	return err
}

// checkFreeSpace returns an error unless size more bytes fit into the data directory.
func (c backupCommands) checkFreeSpace(disk reserve.Disk, size int64) error {
	size = max(size, 0)
	return cmp.Or(disk.Check(string(c.Dir), size), backups.HasRoomFor(c.Dir, backup.Backup{Size: size}))
}

// download fetches a remote backup before it is unpacked, so that a repeated restore resumes.
// Unpacking deletes the download as it proceeds, so only its unused bytes need extra space.
// If the disk is too small, the restore reads directly from S3, and a repeat starts over.
func (c backupCommands) download(
	ctx context.Context, size int64, d *backup.Download, disk reserve.Disk, bar restoreBar,
) error {
	if c.checkFreeSpace(disk, size+d.Unused-d.Present) != nil {
		if err := cmp.Or(os.RemoveAll(c.Dir.Downloads()), c.checkFreeSpace(disk, size)); err != nil {
			return err
		}
		fmt.Fprintln(c.Err, "warning: the disk has no room for a download, so this restore cannot be resumed")
		return nil
	}
	defer bar.End()

	err := d.Run(ctx, func(done, of int64) { bar.Reach("downloading, MiB", int(done>>20), int(of>>20)) })
	if err != nil {
		return fmt.Errorf("%w; %s of %s are downloaded; run the same command again to resume", err,
			config.Size(d.Present).Rounded(), config.Size(d.Size).Rounded())
	}
	return nil
}

// restoredSettings returns the settings of the backed-up node, with a new node ID, and without its
// cluster address and master key, overridden by the flags.
func (c backupCommands) restoredSettings(notes []byte, flags *pflag.FlagSet) (config.Settings, error) {
	s := config.Default()
	var metadata backups.Metadata
	if err := json.Unmarshal(notes, &metadata); err != nil {
		return s, fmt.Errorf("read the settings of the node: %w", err)
	}
	if err := s.Read([]byte(metadata.Settings), "of the backup"); err != nil {
		return s, err
	}

	s.Node = config.NewNodeID()
	s.ClusterAddress = ""
	s.EncryptionKeyFile, s.EncryptionKeyCommand = "", "" // a backup must not choose a command to run
	if plain, _ := flags.GetBool("plain"); metadata.Encrypted && !crypt.On() && !plain {
		return s, backups.ErrPlainNode
	}

	if err := s.Override(flags); err != nil {
		return s, err
	}
	return s, s.Check()
}

// restoreBar shows the progress of a restore.
type restoreBar struct{ *cli.ProgressBar }

// Restoring shows on a bar how much of a backup was read.
func (b restoreBar) Restoring(done, of int64) {
	b.Reach("restoring, MiB", int(done>>20), int(of>>20))
}
