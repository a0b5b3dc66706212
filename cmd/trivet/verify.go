package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/integrity"
	"trivet/node/upgrade"
)

func (c nodeCommands) verifyCommand() *cobra.Command {
	cmd := cli.Command("verify", "Check every file and message body of this node, running or not, "+
		"and print the checksum of its state", 0, 0, nil)
	compare := cmd.Flags().Bool("compare", false,
		"have all nodes of the cluster compare their states as well; this one must run")
	changes := cmd.Flags().Bool("changes", false,
		"also name the stored programs that fail or differ in this release; the node must not run")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return c.verify(cmd.Context(), integrity.VerificationRequest{Compare: *compare}, *changes)
	}
	return cmd
}

// errDamaged makes the command fail after the problems have been printed.
var errDamaged = errors.New("the state is damaged; see the problems above")

// verify has the running node check its state, or checks the files of a stopped one unless nodes are to
// be compared. It prints the result, and returns errDamaged if there are problems.
func (c nodeCommands) verify(ctx context.Context, in integrity.VerificationRequest, changes bool) error {
	var found integrity.Verified
	err := control.NewClient(c.Dir).Do(ctx, "verify", in, &found)
	if errors.Is(err, control.ErrNotRunning) && !in.Compare {
		found.Verification, err = node.VerifyStopped(ctx, c.Dir)
	}
	if err != nil {
		return err
	}

	v := integrity.NewVerification(found)
	if changes && v.OK {
		if v.Changes, err = upgrade.Changes(ctx, c.Dir); err != nil {
			return err
		}
	}

	if err := c.Print(v, func(w io.Writer) { verificationText(w, v) }); err != nil {
		return err
	}
	if !v.OK {
		return errDamaged
	}
	return nil
}

func verificationText(w io.Writer, v integrity.Verification) {
	fmt.Fprintf(w, "checksum\t%s\napplied\t%d\nbodies\t%d, %s\n", v.Checksum, v.AppliedIndex,
		v.Messages, config.Size(v.Octets).Rounded())
	if v.Repaired > 0 {
		fmt.Fprintf(w, "repaired\t%d bodies, from other nodes\n", v.Repaired)
	}

	for _, n := range v.Nodes {
		fmt.Fprintf(w, "node %s\t%s%s\n", n.Node, n.Checksum, n.Problem)
	}

	for _, change := range v.Changes {
		fmt.Fprintf(w, "change\t%s\n", change)
	}

	for _, p := range v.Problems {
		fmt.Fprintf(w, "problem\t%s\n", p)
	}

	if v.OK {
		fmt.Fprintln(w, "problems\tnone")
	}
}
