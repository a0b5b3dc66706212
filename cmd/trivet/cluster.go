package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	failovercmd "trivet/internal/feature/failover/cmd"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
)

// clusterCommands are the commands for the members of the cluster.
type clusterCommands struct{ *cli.Invocation }

func (c clusterCommands) clusterCommand() *cobra.Command {
	cluster := cli.Group("cluster", "Manage the nodes of the cluster")
	cluster.AddCommand(
		c.inviteCommand(),
		c.joinCommand(),
		c.nameCommand(),
		cli.DeclaredAs[control.Nothing](c.Invocation, "status", "status",
			"Show the leader, the listeners and the lag of each node", statusText),
		cli.DeclaredAs[control.Named](c.Invocation, "cluster.remove", "remove NODE",
			"Remove a node from the cluster permanently", printRemovedNode),
		cli.DeclaredAs[control.Named](c.Invocation, "cluster.transfer", "transfer [NODE]",
			"Transfer leadership to a node, or to the most suitable one", printNewLeader),
		failovercmd.Prefer(c.Invocation),
		failovercmd.Command(c.Invocation),
		c.recoverCommand(),
		c.skipCommand(),
		c.trustCopyCommand(),
	)
	return cluster
}

func (c clusterCommands) skipCommand() *cobra.Command {
	skip := cli.Command("skip INDEX", "Skip a log entry that no node can apply", 1, 1,
		func(cmd *cobra.Command, args []string) error {
			index, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil || index == 0 {
				return config.Usagef(
					"INDEX must be the entry number that 'trivet cluster status' shows, not %q",
					args[0])
			}

			return cli.Call(c.Invocation, cmd, "cluster.skip", cluster.EntryRequest{Index: index},
				func(w io.Writer, done cluster.SkippedEntry) {
					fmt.Fprintf(w,
						"entry %d (%s) was skipped on %s; it is kept in %s of their data directories\n",
						done.Index, done.What, strings.Join(done.Nodes, ", "), done.File)
				})
		})

	skip.Long = `If a bug in Trivet keeps every node from applying a log entry, all later entries
are blocked and mail stays with its senders. This command skips that one entry on all
nodes. No earlier or later entry is lost.

The command is refused unless every node is reachable and is blocked by the same entry for
the same reason. Each node saves the skipped entry in a file, for debugging.`
	return skip
}

func (c clusterCommands) trustCopyCommand() *cobra.Command {
	trust := cli.DeclaredAs[control.Nothing](c.Invocation, "cluster.trust", "trust-copy",
		"Let nodes that run on copied files vote although a voter is missing",
		func(w io.Writer, done cluster.TrustedCopies) {
			fmt.Fprintf(w, "%s may vote now; see 'trivet cluster status'\n", strings.Join(done.Nodes, " and "))
		})

	trust.Long = `A node whose files were copied, or restored from a machine's backup, may have forgotten
changes that it had acknowledged. So it votes only after it has caught up, or all voters have
answered. Start the missing voter if you can.

Otherwise run this command on any running node; it needs no quorum. Changes that only the
missing voter has are lost. If that node returns with such changes, it stops serving, and an
alert says how to get them out.`
	return trust
}

func printNewLeader(w io.Writer, done cluster.Transferred) {
	fmt.Fprintf(w, "%s is now the leader\n", done.Leader)
}

func printRemovedNode(w io.Writer, r control.Removed) {
	fmt.Fprintf(w, "%s is removed\n", r.Removed)
	for _, step := range r.Mentions.Cleared {
		fmt.Fprintln(w, "Done:", step)
	}
	for _, step := range r.Mentions.Remaining {
		fmt.Fprintln(w, "To do:", step)
	}
}
