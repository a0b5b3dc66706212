package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/transfer"
	"trivet/paging"
)

// backupCommands are the commands for backups and restores.
type backupCommands struct{ *cli.Invocation }

func (c backupCommands) backupCommand() *cobra.Command {
	cmd := cli.Command("backup DEST",
		"Back up the running node to a directory or to s3://BUCKET/PREFIX", 1, 1, nil)
	var o backupOptions
	o.flags(cmd)

	quiet := cmd.Flags().Bool("quiet", false, "no progress bar")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if args[0] == "help" && !isDirectory("help") {
			return cmd.Help()
		}
		if err := refuseGuessedCommand(cmd, args); err != nil {
			return err
		}

		made, err := c.backUp(cmd.Context(), args[0], o, *quiet)
		if err != nil {
			return err
		}
		return c.Print(made, func(w io.Writer) { backupText(w, made, args[0]) })
	}

	cmd.AddCommand(
		c.backupStatusCommand(),
		c.backupDrillCommand(),
		c.backupClaimCommand(),
		c.backupListCommand(),
		c.backupVerifyCommand(),
		c.backupPruneCommand(),
		c.backupRemoveCommand(),
		c.backupKeyCommand(),
		c.backupScheduleCommand(),
	)
	return cmd
}

// node returns a client of the node on the data directory.
func (c backupCommands) node() backups.ControlState {
	return backups.ControlState{Client: control.NewClient(c.Dir)}
}

// warn prints err as a warning, unless it is nil.
func (c backupCommands) warn(err error) {
	if err != nil {
		fmt.Fprintln(c.Err, "warning:", err)
	}
}

func (c backupCommands) warnUnrecorded(err error) {
	if err != nil {
		c.warn(fmt.Errorf("the node has not recorded this result for 'trivet doctor': %w", err))
	}
}

// backupOptions holds the flags shared by 'backup' and 'backup schedule'.
type backupOptions struct {
	recipients []string
	plain      bool
	rate       config.Size
}

func (o *backupOptions) flags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringArrayVar(&o.recipients, "recipient", nil,
		"public key (age1…) to encrypt the backup to, see 'trivet backup key'; "+
			"may be repeated")
	flags.BoolVar(&o.plain, "plain", false,
		"do not encrypt, although DEST is a new bucket, or the node or earlier backups are encrypted")
	flags.Var(&o.rate, "rate", "maximum bytes written per second; 0: unlimited")
}

// openBackups opens the repository at location, with S3 credentials from the environment.
func openBackups(location string, keys backup.Keys) (*backup.Repository, error) {
	var access *backup.Access
	if backup.Remote(location) {
		var err error
		if access, err = backup.AccessFromEnvironment(); err != nil {
			return nil, err
		}
	}
	return backups.Open(location, access, keys)
}

func (c backupCommands) backUp(
	ctx context.Context, location string, o backupOptions, quiet bool,
) (backup.Backup, error) {
	keys, err := backup.ParseRecipients(o.recipients)
	if err != nil {
		return backup.Backup{}, config.Usagef("--recipient: %w", err)
	}

	repository, err := openBackups(location, keys)
	if err != nil {
		return backup.Backup{}, err
	}

	if len(o.recipients) == 0 && !o.plain {
		if err := backups.RefusePlain(ctx, repository); err != nil {
			return backup.Backup{}, err
		}
	}

	bar := cli.NewProgressBar(c.Err, quiet || c.JSON)
	defer bar.End()

	client := control.NewClient(c.Dir)
	job := &backups.Job{
		State:      backups.ControlState{Client: client},
		Repository: repository,
		Keys:       keys,
		Plain:      o.plain,
		Rate:       int64(o.rate),
		Disk:       transfer.Reserve(ctx, c.Dir),
		Progress: func(p backup.Progress, of int64) {
			bar.Reach("backing up, MiB", int(p.Read>>20), int(of>>20))
		},
		Warn: func(format string, args ...any) {
			fmt.Fprintf(c.Err, "warning: "+format+"\n", args...)
		},
		Finished: func(ctx context.Context, b backup.Backup) error {
			return client.Do(ctx, "backup.note",
				backups.Note{Where: repository.String(), Backup: b}, &control.Nothing{})
		},
	}

	b, err := job.Run(ctx)
	if err != nil {
		return b, err
	}

	c.node().NoteKept(ctx, repository)
	return b, nil
}

func backupText(w io.Writer, b backup.Backup, location string) {
	fmt.Fprintf(w, "backup\t%s\nstate\t%s, up to change %d\nstored\t%s of new data\n", b.ID,
		config.Size(b.Size).Rounded(), max(b.Applied, b.Newest), config.Size(b.New).Rounded())
	if len(b.Recipients) == 0 {
		fmt.Fprintf(w, "read by\teverybody who can read %s: it has all mail and all keys; "+
			"see 'trivet backup key'\n", location)
	} else {
		fmt.Fprintf(w, "read by\twhoever has the secret key of %s\n",
			strings.Join(b.Recipients, " or "))
	}
}

func (c backupCommands) backupListCommand() *cobra.Command {
	return cli.Command("list DEST", "List the backups in a directory or bucket, the oldest first",
		1, 1, func(cmd *cobra.Command, args []string) error {
			repository, err := openBackups(args[0], backup.Keys{})
			if err != nil {
				return err
			}

			backups, problems, err := repository.List(cmd.Context())
			if err != nil {
				return err
			}

			backups = paging.Apply(paging.From(cmd.Context()), backups)
			err = c.Print(backups, func(w io.Writer) {
				fmt.Fprintln(w, "ID\tTIME\tSTATE\tNEW\tNODE\tENCRYPTED")
				for _, b := range backups {
					encrypted := "no"
					if len(b.Recipients) > 0 {
						encrypted = "yes"
					}
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", b.ID,
						b.Time.Local().Format(time.DateTime), config.Size(b.Size).Rounded(),
						config.Size(b.New).Rounded(), b.Node, encrypted)
				}
			})

			c.warnIncomplete(backups...)
			return errors.Join(append(problems, err)...)
		})
}

func (c backupCommands) warnIncomplete(all ...backup.Backup) {
	for _, b := range all {
		c.warn(b.Incomplete())
	}
}

// generatedKey is the JSON output of `trivet backup key`.
type generatedKey struct {
	File      string `json:"file"`
	Recipient string `json:"recipient"`
}

func (c backupCommands) backupKeyCommand() *cobra.Command {
	return cli.Command("key FILE", "Generate a key for encrypted backups, and print its public key; - prints the secret key too",
		1, 1, func(_ *cobra.Command, args []string) error {
			text, recipient, err := backup.NewIdentity()
			if err != nil {
				return err
			}
			if args[0] == "-" {
				fmt.Fprintln(c.Err, "Keep this key away from this machine. Back up with: trivet backup DEST --recipient", recipient)
				key := struct {
					generatedKey
					Identity string `json:"identity"`
				}{generatedKey{args[0], recipient}, string(text)}
				return c.Print(key, func(w io.Writer) { fmt.Fprint(w, key.Identity) })
			}
			if err := cli.WriteSecret(args[0], text); err != nil {
				return err
			}

			return c.Print(generatedKey{args[0], recipient},
				cli.Line("%s\n\nBack up with: trivet backup DEST --recipient %[1]s\n"+
					"Keep %s away from this machine and its backups: without it nobody can "+
					"read them.", recipient, args[0]))
		})
}

// readIdentity reads the secret keys from the --identity file. An empty path yields no keys.
func readIdentity(path string) (backup.Keys, error) {
	if path == "" {
		return backup.Keys{}, nil
	}

	text, err := textfile.ReadFile(path)
	if err != nil {
		return backup.Keys{}, err
	}

	keys, err := backup.ParseIdentities(text)
	if err != nil {
		return keys, fmt.Errorf("%s: %w", path, err)
	}
	return keys, nil
}
