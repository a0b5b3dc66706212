package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/cluster"
)

func (c clusterCommands) listenCommand() *cobra.Command {
	cmd := cli.DeclaredAs[cluster.ListenRequest](c.Invocation, "cluster.listen", "listen NAME [ADDR]",
		"Open the listener sql or cluster without a restart", listenersText)
	cmd.Long = `Opens the listener sql (port 5432) or cluster (port 7000), and saves it in node.toml.
ADDR is HOST:PORT or :PORT. The default is the address in node.toml, or else on the SMTP
listener's host. The SQL port opens on all nodes, unless ADDR names a host.`
	return cmd
}

func listenersText(w io.Writer, listeners []cluster.Listener) {
	for _, l := range listeners {
		if !l.Opened {
			fmt.Fprintf(w, "node %s has the %s listener on %s already\n", l.Node, l.Name, l.Address)
			continue
		}

		fmt.Fprintf(w, "node %s opened the %s listener on %s, and saved it in node.toml\n",
			l.Node, l.Name, l.Address)
		if l.Overridden {
			fmt.Fprintf(w, "warning: if it is started with --listen, add %s=%s there\n", l.Name, l.Address)
		}
	}
}
