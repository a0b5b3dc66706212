package sitecmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/hosting/sitelog"
	"trivet/node/clock"
	"trivet/node/sites"
)

const followInterval = 500 * time.Millisecond

func (c siteCommands) logCommand() *cobra.Command {
	var in sites.LogQuery
	cmd := cli.Command("log NAME", "Show a site's requests and errors, of all nodes", 1, 1, nil)
	follow := cmd.Flags().BoolP("follow", "f", false, "keep printing new lines")
	cmd.Flags().StringVar(&in.Environment, "on", "", "only of this `ENVIRONMENT`")
	cmd.Flags().BoolVar(&in.Errors, "errors", false, "only warnings and errors")
	cmd.Flags().IntVar(&in.Limit, "limit", 100, "how many of the last lines")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		err := c.printLog(cmd, &in)
		for err == nil && *follow && clock.Sleep(cmd.Context(), followInterval) {
			err = c.printLog(cmd, &in)
		}
		return err
	}
	return cmd
}

// printLog prints the log entries that match in, and advances in past them.
func (c siteCommands) printLog(cmd *cobra.Command, in *sites.LogQuery) error {
	var page sites.LogPage
	if err := c.Ask(cmd.Context(), "site.log", in, &page); err != nil {
		return err
	}
	if in.After == nil {
		c.warnOfSilent(page.Silent)
	} else if len(page.Entries) == 0 {
		return nil
	}
	in.After, in.Limit = page.After, 2*sitelog.Kept
	return c.Print(page.Entries, func(w io.Writer) {
		for _, e := range page.Entries {
			fmt.Fprintln(w, localTime(e.Time), e.Node, e.Environment, e.Level, e.Message())
		}
	})
}

func (c siteCommands) warnOfSilent(nodes []string) {
	for _, node := range nodes {
		fmt.Fprintf(c.Err, "node %s does not answer; its lines are missing\n", node)
	}
}
