package flowcmd

import (
	"fmt"
	"io"
	"net/netip"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
)

func (c flowCommands) deviceCommand() *cobra.Command {
	device := cli.Group("device", "Printers, scanners and the like that send without login")
	device.AddCommand(
		cli.Command("add NETWORK ACCOUNT",
			"Let an address, or a private network, send as an account",
			2, 2, c.deviceAdd),
		cli.DeclaredAs[control.Nothing](c.Invocation, "device.list", "list",
			"List the networks of devices", printDevices),
		cli.Command("remove NETWORK", "Require login again from the devices of a network", 1, 1,
			c.deviceRemove),
	)
	return device
}

// deviceArgument parses a network or a single address. Unlike in bans, an IPv6 address does not
// stand for its /64.
func deviceArgument(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p,
			config.Usagef("%q is neither an address such as 192.168.1.7 nor a network such as "+
				"192.168.1.0/24", text)
	}
	return p.Masked(), nil
}

func (c flowCommands) deviceAdd(cmd *cobra.Command, args []string) error {
	network, err := deviceArgument(args[0])
	if err != nil {
		return err
	}
	account, err := cli.AddressArgument(args[1])
	if err != nil {
		return err
	}
	var out storage.Device
	in := storage.Device{Network: network, Account: account}
	if err := c.Ask(cmd.Context(), "device.add", in, &out); err != nil {
		return err
	}
	return c.Print(out, cli.Line("%s sends as %s without login", out.Network, out.Account))
}

func printDevices(w io.Writer, devices []storage.Device) {
	for _, d := range devices {
		fmt.Fprintf(w, "%s\t%s\n", d.Network, d.Account)
	}
}

func (c flowCommands) deviceRemove(cmd *cobra.Command, args []string) error {
	network, err := deviceArgument(args[0])
	if err != nil {
		return err
	}
	return c.Remove(cmd, "device.remove", control.Named{Name: network.String()})
}
