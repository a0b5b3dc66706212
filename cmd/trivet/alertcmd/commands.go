// Package alertcmd has the commands for alerts.
package alertcmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/alerts"
)

// Command returns `trivet alert`.
func Command(c *cli.Invocation) *cobra.Command {
	group := cli.Group("alert", "Alerts by mail, webhook and push")
	group.AddCommand(
		cli.Declared(c, alerts.Set, printStatus),
		cli.Declared(c, alerts.Show, printStatus),
		cli.Declared(c, alerts.Test, func(w io.Writer, t alerts.Tested) {
			fmt.Fprintln(w, "sent to", joinOrNone(t.Sent...))
		}),
	)
	return group
}

func joinOrNone(names ...string) string { return cmp.Or(strings.Join(names, ", "), "none") }

func printStatus(w io.Writer, s alerts.Status) {
	fmt.Fprintf(w, "administrators\t%s\n", joinOrNone(s.Administrators...))
	fmt.Fprintf(w, "mail\t%s\nwebhook\t%s\npush\t%t\n",
		joinOrNone(s.Mail...), joinOrNone(s.Webhook), s.Push)
	fmt.Fprintf(w, "muted\t%s\ntime server\t%s\nnetwork checks\t%t\nchecked every\t%s\nfiring\t%d\n",
		joinOrNone(s.Mute...), joinOrNone(s.NTP), s.Network, s.Every, len(s.Firing))
	if len(s.Unsent) > 0 {
		fmt.Fprintf(w, "not reached yet\t%s; try 'trivet alert test'\n", joinOrNone(s.Unsent...))
	}
	for _, a := range s.Firing {
		fmt.Fprintf(w, "\n%-4s  %s: %s\n      %s\n", a.Status, a.Subject(), a.Found, a.Advice)
	}
}
