package sitecmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/control"
	"trivet/node/sites"
)

func (c siteCommands) proxyCommand() *cobra.Command {
	group := cli.Group("proxy", "The forward proxy, through which accounts reach the web")
	group.AddCommand(
		c.proxyOnCommand(),
		cli.Command("off", "Switch the proxy off; its rules are kept", 0, 0,
			func(cmd *cobra.Command, _ []string) error {
				return cli.Call(c.Invocation, cmd, "proxy.set", sites.ProxyChange{On: new(false)}, printProxy)
			}),
		cli.DeclaredAs[control.Nothing](c.Invocation, "proxy.show", "show",
			"Show the proxy's settings and rules", printProxy),
		c.proxyLogCommand(),
	)
	return group
}

func (c siteCommands) proxyOnCommand() *cobra.Command {
	cmd := cli.Command("on", "Switch the proxy on, or change its settings", 0, 0, nil)
	file := cmd.Flags().String("rules", "", "a `FILE` in TOML: who may go where, and when")
	days := cmd.Flags().Int("log-days", 0, "days to keep the log, initially 7; 0: no log")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		in := sites.ProxyChange{On: new(true)}
		if cmd.Flags().Changed("log-days") {
			in.LogDays = days
		}
		if *file != "" {
			text, err := textfile.ReadFile(*file)
			if err != nil {
				return err
			}
			in.Rules = new(string(text))
		}
		return cli.Call(c.Invocation, cmd, "proxy.set", in, printProxy)
	}
	return cmd
}

func printProxy(w io.Writer, s sites.ProxySettings) {
	state := "off"
	if s.On {
		state = "on"
	}
	listens := cmp.Or(strings.Join(s.Listens, ", "),
		"none on this node; add proxy-tls=:3129 to the setting listen and restart it")
	fmt.Fprintf(w, "proxy\t%s\nlisteners\t%s\nlog-days\t%d\n\n%s\n", state, listens,
		s.LogDays, cmp.Or(strings.TrimSpace(s.Rules), "no rules: every account may go everywhere"))
}

func (c siteCommands) proxyLogCommand() *cobra.Command {
	var in sites.ProxyLogQuery
	cmd := cli.Command("log [ADDRESS]", "Show the last requests, of all nodes", 0, 1, nil)
	cmd.Flags().IntVar(&in.Limit, "limit", 100, "maximum number of requests")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Address = strings.Join(args, "")
		var log sites.ProxyLog
		if err := c.Ask(cmd.Context(), "proxy.log", in, &log); err != nil {
			return err
		}
		c.warnOfSilent(log.Silent)
		return c.Print(log.Entries, func(w io.Writer) {
			for _, e := range log.Entries {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s %s\t%d\t%dB\t%s\n", localTime(e.Time), e.User, e.Client,
					e.Method, e.Host, e.Status, e.Bytes, e.Problem)
			}
		})
	}
	return cmd
}
