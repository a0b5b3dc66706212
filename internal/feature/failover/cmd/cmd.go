// Package cmd has 'trivet cluster prefer', and the commands below 'trivet cluster failover'.
package cmd

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/failover"
)

// Command returns 'trivet cluster failover'.
func Command(c *cli.Invocation) *cobra.Command {
	printRecipe := func(w io.Writer, r failover.Recipe) {
		fmt.Fprint(w, r.Configuration)
		printTodo(c.Err, r.Todo) // the configuration is usually redirected to a file
	}
	group := cli.Group("failover", "Lead clients to a working node")
	group.AddCommand(
		cli.DeclaredAs[failover.HAProxyRequest](c, failover.OpHAProxy, "haproxy",
			"Print the configuration of a load balancer for this cluster", printRecipe),
		cli.DeclaredAs[failover.KeepalivedRequest](c, failover.OpKeepalived, "keepalived IP",
			"Print this node's configuration for a virtual address", printRecipe),
		cli.DeclaredAs[failover.DNSRequest](c, failover.OpDNS, "dns",
			"Show or publish the addresses of the service name", printDNS),
	)
	return group
}

func printDNS(w io.Writer, s failover.DNSStatus) {
	state := "off"
	if s.On {
		state = "on"
	}
	fmt.Fprintf(w, "DNS failover is %s\n", state)
	if len(s.Addresses) > 0 {
		fmt.Fprintln(w, "\nNAME\tTTL\tTYPE\tADDRESS\tNODE\tSTATE")
	}
	for _, a := range s.Addresses {
		fmt.Fprintf(w, "%s.\t%d\t%s\t%s\t%s\t%s\n", s.Name, a.TTL, a.Type, a.Value, cmp.Or(a.Node, "-"), a.State)
	}
	printTodo(w, s.Todo)
}

func printTodo(w io.Writer, todo []string) {
	for _, step := range todo {
		fmt.Fprintln(w, "To do:", step)
	}
}
