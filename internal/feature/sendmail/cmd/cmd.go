// Package cmd is the command sendmail.
package cmd

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/sendmail"
)

const description = `Send the message on standard input, as cron, mail and PHP do. It needs no password.
Mail for root reaches the administrators. While the node is down, messages wait beside its data directory.

  -t          also send to the addresses in To, Cc and Bcc
  -i, -oi     do not end the message at a line with a single dot
  -f ADDRESS  the author, if the message has no From
  -F NAME     that author's name
  -bi         do nothing, as 'newaliases'; Trivet does not read /etc/aliases

The exit statuses are those of sysexits.h; 75 means "try again later".`

// Command returns 'trivet sendmail'.
func Command(c *cli.Invocation) *cobra.Command {
	cmd := cli.Command("sendmail [RECIPIENT...]", "Send mail from programs on this machine", 0, cli.Unlimited, nil)
	cmd.Long = description
	cmd.DisableFlagParsing = true
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c.Release() // a signal ends the wait for input
		call, err := sendmail.Parse(args)
		if call.Help {
			return cmd.Help()
		}
		if err != nil {
			return err
		}

		if call.NewAliases { // the scripts of other packages call it, and fail if it does
			fmt.Fprintln(c.Err, "note: Trivet does not read /etc/aliases, so nothing has changed; see 'trivet alias --help'")
			return nil
		}

		content, err := call.Read(c.In)
		if err != nil {
			return err
		}

		result := sendmail.Send(cmd.Context(), cmp.Or(call.Dir, string(c.Dir)), call.Envelope, content)
		if result.Status != 0 {
			return result
		}
		if result.Text != "" {
			fmt.Fprintln(c.Err, "note:", result.Text)
		}
		return nil
	}
	return cmd
}
