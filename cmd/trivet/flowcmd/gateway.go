package flowcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/outbound"
)

func (c flowCommands) gatewayCommand() *cobra.Command {
	gateway := cli.Group("gateway", "Gateways: trusted servers in front of this one, such as a filter or a backup MX")
	gateway.AddCommand(
		cli.DeclaredAs[outbound.Gateway](c.Invocation, "gateway.add", "add NETWORK",
			"Trust a gateway by its network or its provider's SPF name, and judge its mail by the hop before it", printNewGateway),
		cli.DeclaredAs[control.Nothing](c.Invocation, "gateway.list", "list",
			"List the gateways", printGateways),
		cli.DeclaredAs[control.Named](c.Invocation, "gateway.remove", "remove NETWORK",
			"Stop trusting a gateway", cli.PrintRemoved))
	return gateway
}

func printNewGateway(w io.Writer, g outbound.Gateway) {
	fmt.Fprintf(w, "mail from %s is judged by the hop before it\n", g.Network)
	if !strings.Contains(g.Network, "/") {
		fmt.Fprintln(w, "other tenants send from there too, so have the provider sign your domains' mail with DKIM")
	}
	if g.Results != "" {
		fmt.Fprintf(w, "the Authentication-Results of %s are believed\n", g.Results)
	}
}

func printGateways(w io.Writer, all []outbound.Gateway) {
	for _, g := range all {
		if g.Results == "" {
			fmt.Fprintln(w, g.Network)
		} else {
			fmt.Fprintf(w, "%s\tbelieves the results of %s\n", g.Network, g.Results)
		}
	}
}
