package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/raft"
)

func (c nodeCommands) healthCommand() *cobra.Command {
	return cli.Command("health", "Exit with 0 if this node is ready and has its vote, and otherwise with 1", 0, 0,
		func(cmd *cobra.Command, _ []string) error {
			var status cluster.Status
			err := c.Ask(cmd.Context(), "status", control.Nothing{}, &status)
			if err == nil {
				err = checkHealth(status)
			}
			if err != nil {
				return fmt.Errorf("not ready: %v", err) // not wrapped: container engines expect status 1
			}

			return c.Print(map[string]bool{"ready": true}, func(w io.Writer) { fmt.Fprintln(w, "ready") })
		})
}

// checkHealth counts a node as healthy only once it votes, so that a rolling replacement that waits
// for it keeps a majority.
func checkHealth(status cluster.Status) error {
	if !status.Ready {
		return errors.New(status.Problem)
	}

	for _, n := range status.Nodes {
		if n.ID == status.Node && n.Role == raft.RoleLearner && !n.Replica {
			return errors.New("this node is catching up, and does not vote yet")
		}
	}
	return nil
}
