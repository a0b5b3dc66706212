package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"trivet/backup"
	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/tiering"
)

func storageCommand(c *cli.Invocation) *cobra.Command {
	cmd := cli.Group("storage", "Keep old mail in S3 or on another volume")
	cmd.AddCommand(tierCommand(c), tierRepairCommand(c), tierClaimCommand(c))
	return cmd
}

func tierCommand(c *cli.Invocation) *cobra.Command {
	cmd := cli.Command("tier [DEST]", "Move the bodies of old mail to DEST, or show what has moved", 0, 1, nil)
	var in tiering.Change
	cmd.Flags().StringVar(&in.After, "after", "", "`DURATION` after which mail moves, such as 90d, 1y or 12h")
	cmd.Flags().Var((*config.Size)(&in.Cache), "cache", "limit of each node's cache of moved mail; at first 250MB")
	cmd.Flags().BoolVar(&in.Off, "off", false, "bring all mail back to the nodes")

	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		switch {
		case in.Off && (len(args) > 0 || in != tiering.Change{Off: true}):
			return cli.UsageOf(cmd, errors.New("--off takes no destination and no other flags"))
		case cmd.Flags().Changed("cache") && in.Cache == 0:
			return cli.UsageOf(cmd, errors.New("the cache cannot be turned off"))
		case len(args) > 0:
			if err := refuseGuessedCommand(cmd, args); err != nil {
				return err
			}
			if in.Where, in.Access, err = resolveLocation(args[0]); err != nil {
				return err
			}
		}

		var st tiering.Status
		if in == (tiering.Change{}) {
			err = c.Ask(cmd.Context(), "tier.status", control.Nothing{}, &st)
		} else {
			err = control.NewClient(c.Dir).Do(cmd.Context(), "tier.set", in, &st)
		}
		if err != nil {
			return err
		}

		for _, id := range st.Untried {
			fmt.Fprintf(c.Err, "warning: node %s could not test the destination; run 'trivet doctor' there when it is back\n", id)
		}

		if st.Versioning.Unbounded() {
			fmt.Fprintln(c.Err, "warning:", unboundedVersions)
		}
		return c.Print(st, func(w io.Writer) { tierStatusText(w, st) })
	}
	return cmd
}

func tierClaimCommand(c *cli.Invocation) *cobra.Command {
	return cli.DeclaredAs[control.Nothing](c, "tier.claim", "claim",
		"Choose this server as the one that may delete from tiered storage", tierStatusText)
}

// resolveLocation makes a directory absolute, or reads the credentials for an S3 URL.
func resolveLocation(where string) (string, backup.Access, error) {
	if backup.Remote(where) {
		access, err := backup.AccessFromEnvironment()
		if err != nil {
			return "", backup.Access{}, err
		}
		return where, *access, nil
	}

	if where == "" || strings.Contains(where, "://") {
		return "", backup.Access{}, config.Usagef("%q is neither a directory nor s3://BUCKET/PREFIX", where)
	}

	where, err := filepath.Abs(where)
	return where, backup.Access{}, err
}

func tierStatusText(w io.Writer, s tiering.Status) {
	size := func(n int64) string { return config.Size(n).Rounded() }
	if s.Where == "" {
		fmt.Fprintln(w, "tier\toff")
	} else {
		fmt.Fprintf(w, "tier\tmail older than %s moves to %s in the background\n", s.After, s.Where)
		fmt.Fprintf(w, "moved\t%d messages, %s\n", s.Messages, size(s.Bytes))
		fmt.Fprintf(w, "cache\t%s of %s\n", size(s.Cached), size(s.Cache))
	}

	if s.Leaving > 0 {
		fmt.Fprintf(w, "leaving\t%d messages are still at a former destination; keep it until they have left\n", s.Leaving)
	}
	if s.Objects > 0 {
		fmt.Fprintf(w, "stored\t%d objects, %s; unused ones are deleted after a day\n", s.Objects, size(s.Stored))
	}

	for _, folder := range s.Folders {
		fmt.Fprintf(w, "in use\t%s\n", folder)
	}

	for _, f := range s.Findings {
		if f.Status != health.OK {
			fmt.Fprintf(w, "%s\t%s; %s\n", f.Status, f.Found, f.Advice)
		}
	}
}

func tierRepairCommand(c *cli.Invocation) *cobra.Command {
	cmd := cli.Command("repair [SOURCE]",
		"Replace lost objects of old mail from the backups in SOURCE, or the scheduled ones", 0, 1, nil)
	var in tiering.Repair
	cmd.Flags().StringVar(&in.At, "at", "", "ID or time of a backup; empty: the newest")
	identity := cmd.Flags().String("identity", "", "file with the secret key of an encrypted backup")

	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if len(args) > 0 {
			if in.From, in.Access, err = resolveLocation(args[0]); err != nil {
				return err
			}
		}

		if *identity != "" {
			key, err := textfile.ReadFile(*identity)
			if err != nil {
				return err
			}
			in.Identity = string(key)
		}

		var out tiering.Repaired
		if err := control.NewClient(c.Dir).Do(cmd.Context(), "tier.repair", in, &out); err != nil {
			return err
		}
		return c.Print(out, func(w io.Writer) { fmt.Fprintf(w, "repaired %d objects\n", out.Objects) })
	}
	return cmd
}
