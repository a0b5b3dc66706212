package accountcmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/auth/oauth"
	"trivet/node/access"
)

func (c accountCommands) oauthDeviceCommand() *cobra.Command {
	device := cli.Group("device", "Devices that have logged in with OAuth")
	device.AddCommand(
		cli.Declared(c.Invocation, access.ListDevices, printOAuthDevices),
		cli.Named("remove", cli.Declared(c.Invocation, access.RevokeDevice, func(w io.Writer, r access.Revoked) {
			fmt.Fprintln(w, "devices revoked:", r.Revoked)
		})),
	)
	return device
}

func printOAuthDevices(w io.Writer, all access.Devices) {
	fmt.Fprintln(w, "ID\tNAME\tPROGRAM\tSCOPES\tFROM\tLAST USED")
	for _, d := range all.Devices {
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\n", d.ID, d.Name, d.Program,
			strings.Join(oauth.Opens(d.Scope), " "), d.Remote, d.Used.Local().Format(time.DateTime))
	}
}
