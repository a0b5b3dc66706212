// Package cmd is the command line of encryption at rest.
package cmd

import (
	"context"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/encryption"
	"trivet/internal/feature/encryption/part"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/raft"
)

type commands struct{ *cli.Invocation }

// Command returns 'trivet encryption'.
func Command(invocation *cli.Invocation) *cobra.Command {
	c := commands{invocation}
	cmd := cli.Group("encryption", "Encrypt this node's files, so that a stolen disk reveals nothing")
	cmd.AddCommand(c.keyCommand(), c.statusCommand(), c.enableCommand(), c.disableCommand(), c.rotateCommand(),
		cli.Declared(invocation, part.Require, printPolicy))
	return cmd
}

func (c commands) keyCommand() *cobra.Command {
	return cli.Command("key FILE", "Generate a master key", 1, 1, func(_ *cobra.Command, args []string) error {
		if err := cli.WriteSecret(args[0], encryption.NewMasterKey()); err != nil {
			return err
		}
		return c.Print(struct {
			File string `json:"file"`
		}{args[0]}, cli.Line("%s has a new master key. Keep a copy away from this machine.\n\n"+
			"Give --%s %[1]s to 'trivet setup', 'cluster join', 'restore' or 'encryption enable'.",
			args[0], encryption.KeyFileSetting))
	})
}

// status is the JSON output of 'trivet encryption status' and 'rotate'.
type status struct {
	State encryption.State `json:"state"`
}

func (c commands) statusCommand() *cobra.Command {
	return cli.Command("status", "Show whether this node is encrypted; 'trivet doctor' checks all nodes", 0, 0,
		func(*cobra.Command, []string) error {
			if err := c.Dir.CheckSetUp(); err != nil {
				return err
			}
			state, err := encryption.StateOf(string(c.Dir))
			if err != nil {
				return err
			}
			return c.Print(status{state}, cli.Line("encryption\t%s", state))
		})
}

func (c commands) enableCommand() *cobra.Command {
	cmd := cli.Command("enable", "Encrypt the files of this stopped node; repeat it after an interruption", 0, 0, nil)
	AddKeyFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		done, source, err := c.convert(cmd, c.enable)
		if err == nil {
			err = saveSource(c.Dir, source.Lasting())
		}
		if err != nil {
			return err
		}
		warnOfKey(c.Invocation, source)
		return c.Print(done, func(w io.Writer) {
			convertedText(w, done)
			fmt.Fprintf(w, "\nFreed blocks of the disk still have plain data.\n"+
				"Start the node, and check it with: trivet doctor%s\n", c.Dir.Flag())
		})
	}
	return cmd
}

// enable converts a node, unless that would stop its backups. An interrupted conversion goes on.
func (c commands) enable(ctx context.Context, conversion encryption.Conversion) (encryption.Converted, error) {
	if state, _ := encryption.StateOf(string(c.Dir)); state == encryption.Off { // the conversion reports an error
		if err := backups.RefuseEncrypting(c.Dir); err != nil {
			return encryption.Converted{}, err
		}
	}
	return conversion.Enable(ctx)
}

func disable(ctx context.Context, conversion encryption.Conversion) (encryption.Converted, error) {
	return conversion.Disable(ctx)
}

func (c commands) disableCommand() *cobra.Command {
	cmd := cli.Command("disable", "Decrypt the files of this stopped node; repeat it after an interruption", 0, 0, nil)
	AddKeyFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		done, _, err := c.convert(cmd, disable)
		if err == nil {
			err = saveSource(c.Dir, encryption.Source{})
		}
		if err != nil {
			return err
		}
		return c.Print(done, func(w io.Writer) {
			convertedText(w, done)
			fmt.Fprintln(w, "\nStart the node without a flag or a systemd credential for the key.")
		})
	}
	return cmd
}

func convertedText(w io.Writer, done encryption.Converted) {
	fmt.Fprintf(w, "encryption\t%s\nconverted\t%d files, %s\n", done.State, done.Files, config.Size(done.Bytes).Rounded())
	for _, path := range done.Left {
		fmt.Fprintf(w, "not converted\t%s: delete it if it has mail or data\n", path)
	}
}

// convert locks the node and runs a conversion.
func (c commands) convert(
	cmd *cobra.Command, run func(context.Context, encryption.Conversion) (encryption.Converted, error),
) (done encryption.Converted, source encryption.Source, err error) {
	s, err := settingsOf(c.Dir, cmd)
	if err != nil {
		return done, source, err
	}
	unlock, err := c.Dir.Lock()
	if err != nil {
		return done, source, err
	}
	defer unlock()
	bar := cli.NewProgressBar(c.Err, c.JSON)
	defer bar.End()
	log := func(with cipher.AEAD) raft.Config {
		cfg := replica.RaftConfig(c.Dir, s, slog.New(slog.DiscardHandler), nil)
		cfg.Cipher, cfg.MinFreeBytes = with, 0
		return cfg
	}
	source = sourceIn(s)
	done, err = run(cmd.Context(), encryption.Conversion{
		Dir:      string(c.Dir),
		Source:   source,
		Progress: func(done, of int64) { bar.Reach("converting files, MiB", int(done>>20), int(of>>20)) },
		CheckLog: func(from cipher.AEAD) error { return raft.CheckLog(log(from)) },
		Log: func(from, to cipher.AEAD) error {
			err := raft.Reencrypt(log(from), to, func(done, of uint64) {
				bar.Reach("converting the log, entries", int(done), int(of))
			})
			if errors.Is(err, raft.ErrCorrupt) {
				return fmt.Errorf("%w; to go on without the log, which may lose the newest changes, move %s aside, "+
					"repeat this command, and run 'trivet cluster recover --damaged-log'", err, c.Dir.Raft())
			}
			return err
		},
	})
	return done, source, err
}

func (c commands) rotateCommand() *cobra.Command {
	cmd := cli.Command("rotate", "Change the master key; a running node does not need the old one", 0, 0, nil)
	AddKeyFlags(cmd)
	var to encryption.Source
	cmd.Flags().StringVar(&to.File, "new-key-file", "", "`FILE` with the new master key")
	cmd.Flags().StringVar(&to.Command, "new-key-command", "", "shell `COMMAND` that prints the new master key")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if (to.File == "") == (to.Command == "") {
			return cli.UsageOf(cmd, errors.New("give either --new-key-file or --new-key-command"))
		}
		s, err := settingsOf(c.Dir, cmd)
		if err == nil {
			err = c.rotate(cmd.Context(), sourceIn(s), to)
		}
		if err == nil {
			err = saveSource(c.Dir, to.Lasting())
		}
		if err != nil {
			return err
		}
		warnOfKey(c.Invocation, to)
		return c.Print(status{encryption.On}, cli.Line("The master key is now %v. "+
			"If a flag or a systemd credential gives the key, change it too. Then destroy the old key.", to))
	}
	return cmd
}

// rotate lets a running node change the key, because only that can tell whether the service can read
// the new one. A node that is stopped, or of an earlier release, needs the old key.
func (c commands) rotate(ctx context.Context, from, to encryption.Source) error {
	if c.Ask(ctx, part.ShowPolicy.Name, control.Nothing{}, &encryption.Policy{}) != nil {
		return encryption.Rotate(ctx, string(c.Dir), from, to)
	}

	key, err := encryption.ReadNewKey(ctx, string(c.Dir), to)
	if err != nil {
		return err
	}
	return c.Ask(ctx, part.Rotate.Name, key, &control.Nothing{})
}

func printPolicy(w io.Writer, p encryption.Policy) {
	fmt.Fprintf(w, "required of joining nodes\t%t\nrequired of backups\t%t\n", p.Nodes, p.Backups)
}
