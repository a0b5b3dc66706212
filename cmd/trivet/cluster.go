package main

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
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
		cli.Command("status", "Show the leader, the listeners and the lag of each node", 0, 0,
			c.clusterStatus),
		c.removeNodeCommand(),
		cli.Command("transfer [NODE]", "Transfer leadership to a node, or to the most suitable one",
			0,
			1, c.transfer),
		c.recoverCommand(),
		c.skipCommand(),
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
			var done cluster.SkippedEntry
			if err := c.Ask(cmd.Context(), "cluster.skip", cluster.EntryRequest{Index: index},
				&done); err != nil {
				return err
			}
			return c.Print(done,
				cli.Line(
					"entry %d (%s) was skipped on %s; it is kept in %s of their data directories",
					done.Index, done.What, strings.Join(done.Nodes, ", "), done.File))
		})
	skip.Long = `If a bug in Trivet keeps every node from applying a log entry, all later entries
are blocked and mail stays with its senders. This command skips that one entry on all
nodes. No earlier or later entry is lost.

The command is refused unless every node is reachable and is blocked by the same entry for
the same reason. Each node saves the skipped entry in a file, for debugging.`
	return skip
}

func (c clusterCommands) transfer(cmd *cobra.Command, args []string) error {
	var to control.Named
	if len(args) > 0 {
		to.Name = args[0]
	}
	var done cluster.Transferred
	if err := c.Ask(cmd.Context(), "cluster.transfer", to, &done); err != nil {
		return err
	}
	return c.Print(done, cli.Line("%s is now the leader", done.Leader))
}

func (c clusterCommands) removeNodeCommand() *cobra.Command {
	return cli.Command("remove NODE", "Remove a node from the cluster permanently", 1, 1,
		func(cmd *cobra.Command, args []string) error {
			return c.Remove(cmd, "cluster.remove", control.Named{Name: args[0]})
		})
}
