package flowcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/outbound"
)

func (c flowCommands) gatewayCommand() *cobra.Command {
	gateway := cli.Group("gateway", "Gateways: trusted servers in front of this one, such as a filter or a backup MX")
	gateway.AddCommand(
		cli.DeclaredAs[outbound.Gateway](c.Invocation, "gateway.add", "add NETWORK",
			"Trust a gateway, and judge its mail by the hop before it", printNewGateway),
		cli.DeclaredAs[control.Nothing](c.Invocation, "gateway.list", "list",
			"List the gateways", printGateways),
		cli.DeclaredAs[control.Named](c.Invocation, "gateway.remove", "remove NETWORK",
			"Stop trusting a gateway", cli.PrintRemoved))
	return gateway
}

func printNewGateway(w io.Writer, g outbound.Gateway) {
	fmt.Fprintf(w, "mail from %s is judged by the hop before it\n", g.Network)
}

func printGateways(w io.Writer, all []outbound.Gateway) {
	for _, g := range all {
		fmt.Fprintln(w, g.Network)
	}
}
