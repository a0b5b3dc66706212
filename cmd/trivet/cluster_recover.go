package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/cmd/trivet/flowcmd"
	gatecmd "trivet/internal/feature/gate/cmd"
	"trivet/node"
	"trivet/node/datadir"
)

// recoveryFlag confirms a recovery. It is long so that nobody types it by accident.
const recoveryFlag = "yes-the-other-nodes-are-lost"

func (c clusterCommands) recoverCommand() *cobra.Command {
	cmd := cli.Command("recover",
		"Make this stopped node a single-node cluster after the majority or its log is lost", 0, 0, nil)
	sure := cmd.Flags().Bool(recoveryFlag, false,
		"confirm that no other node will ever run again with the data it has")
	snapshot := cmd.Flags().Bool("after-snapshot", false,
		"a single node was rolled back to a disk snapshot: hold queued mail and automatic jobs, which may have run since")
	damaged := cmd.Flags().Bool("damaged-log", false,
		"the log is damaged or lost: continue from the state, and say what may be missing")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		recovery := node.Recover
		switch {
		case *damaged:
			recovery = func(ctx context.Context, dir datadir.Dir) (node.Recovered, error) {
				return node.RecoverLog(ctx, dir, *sure)
			}
		case !*sure && *snapshot:
			recovery = node.RecoverSnapshot
		case !*sure:
			return cli.UsageOf(cmd,
				fmt.Errorf("this makes the node a cluster of its own: what only the others had "+
					"is lost, and mail is lost or doubled "+
					"if any of them runs again with the data it has; to confirm, "+
					"add --%s", recoveryFlag))
		}

		r, err := recovery(cmd.Context(), c.Dir)
		if err != nil {
			return err
		}
		return c.Print(r, func(w io.Writer) { recoveredText(w, r, c.Dir.Flag()) })
	}
	return cmd
}

// lossText says what a damaged log has cost.
func lossText(w io.Writer, l node.LogLoss, dataFlag string) {
	fmt.Fprintf(w, "The state has every change up to %s.\n", l.After.Local().Format(time.DateTime))
	if l.Entries > 0 {
		until := ""
		if !l.Until.IsZero() {
			until = ", up to " + l.Until.Local().Format(time.DateTime)
		}
		fmt.Fprintf(w, "The next %d entries of the log are lost%s: mail and other changes of that time are missing.\n",
			l.Entries, until)
	}

	if l.OpenEnd {
		fmt.Fprintln(w, "The end of the log is unreadable, so any later change is missing. After a clean stop there is none.")
	}
	if l.Skipped > 0 {
		fmt.Fprintf(w, "%d of the state's changes could not be replayed. Only after a power cut may their message bodies "+
			"or database rows be missing.\n", l.Skipped)
	}

	if l.None() {
		fmt.Fprintln(w, "The log had no later change: nothing is missing.")
	} else {
		fmt.Fprintf(w, "A continuous backup may have more. Check for incomplete messages with: trivet verify%s\n", dataFlag)
	}

	if l.Kept != "" {
		fmt.Fprintf(w, "The damaged log is in %s. It contains mail: delete it when you no longer need it.\n", l.Kept)
	}
	fmt.Fprint(w, "As after a restore, web sessions have ended.\n\n")
}

func recoveredText(w io.Writer, r node.Recovered, dataFlag string) {
	if r.Loss != nil {
		lossText(w, *r.Loss, dataFlag)
	}

	fmt.Fprintf(w,
		"%s is a cluster of its own, with everything up to change %d\n%s\n",
		r.Node, r.AppliedIndex, thenStart(dataFlag))
	for _, note := range r.Notes {
		fmt.Fprintln(w, note)
	}
	gatecmd.PrintStillWaiting(w, r.Waiting)

	if r.Held == 0 {
		return
	}

	fmt.Fprintf(w,
		"\nMail to %d remote recipients may have been sent already, so it is on hold:\n\n",
		r.Held)
	flowcmd.QueueTable(w, time.Now(), r.First)

	if more := r.Held - len(r.First); more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
}
