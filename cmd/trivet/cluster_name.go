package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/cluster"
	"trivet/node/control"
)

func (c clusterCommands) nameCommand() *cobra.Command {
	cmd := cli.Command("name [HOST]",
		"Show or set the service name, under which clients reach any node", 0, 1, nil)
	forget := cmd.Flags().Bool("forget", false, "stop using HOST, a present or former service name")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) == 1:
			in := cluster.NameRequest{Name: args[0], Forget: *forget}
			return cli.Call(c.Invocation, cmd, "cluster.name", in, renamedText)
		case *forget:
			return cli.UsageOf(cmd, errors.New("--forget needs the name to forget"))
		}
		return cli.Call(c.Invocation, cmd, "cluster.name.show", control.Nothing{}, namingText)
	}
	return cmd
}

func namingText(w io.Writer, n cluster.Naming) {
	if n.Service == "" {
		fmt.Fprintln(w, "the service has no name: each node gives clients its own")
	} else {
		fmt.Fprintf(w, "the service name is %s\n", n.Service)
	}

	for _, name := range n.Former {
		fmt.Fprintf(w, "the former name %s is still served\n", name)
	}

	if n.SharedWith != "" {
		fmt.Fprintf(w, "node %s has the same name; change its hostname before you use a load balancer "+
			"or a virtual address\n", n.SharedWith)
	}
	if n.Issuer != "" {
		fmt.Fprintf(w, "the OpenID issuer stays %s, because its clients know it\n", n.Issuer)
	}
}

func renamedText(w io.Writer, n cluster.Naming) {
	namingText(w, n)
	if n.SharedWith == "" {
		fmt.Fprintln(w, "existing passkeys work only under the name for which they were made")
	}
	fmt.Fprintln(w, "\n'trivet domain check DOMAIN' lists the DNS records to change.")
}
