package accountcmd

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/manage"
)

func (c accountCommands) factorCommand() *cobra.Command {
	factor := cli.Group("2fa", "Two-factor authentication (2FA) for the web")
	factor.AddCommand(
		cli.DeclaredAs[control.Named](c.Invocation, "factor.list", "list ADDRESS",
			"List the second factors of an account", printFactors),
		cli.DeclaredAs[control.Named](c.Invocation, "factor.remove", "remove ADDRESS",
			"Remove all second factors of an account that has lost them", printFactorsRemoved),
	)
	return factor
}

func printFactors(w io.Writer, have manage.Factors) {
	fmt.Fprintln(w, "NAME\tKIND\tSINCE\tUSED")
	for _, f := range have.Factors {
		used := "never"
		if !f.Used.IsZero() {
			used = f.Used.Format(time.RFC3339)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", f.Name, f.Kind, f.Created.Format(time.RFC3339), used)
	}
	fmt.Fprintf(w, "%d recovery codes are left\n", have.Codes)
}

func printFactorsRemoved(w io.Writer, gone control.Removed) {
	fmt.Fprintf(w, "%s has no second factor any more, and is logged out of the web\n",
		gone.Removed)
}

func (c accountCommands) sessionCommand() *cobra.Command {
	session := cli.Group("session", "Web sessions")
	session.AddCommand(
		cli.DeclaredAs[control.Named](c.Invocation, "session.list", "list ADDRESS",
			"List where an account is logged in", printSessions),
		cli.Command("remove ADDRESS [ID]", "Log an account out of one browser, or of all", 1, 2,
			c.sessionEnd),
	)
	return session
}

func printSessions(w io.Writer, sessions []manage.WebSession) {
	for _, s := range sessions {
		fmt.Fprintf(w, "%d\t%s\tsince %s\tused %s\t%s\n", s.ID, s.Remote,
			s.Created.Local().Format(time.DateTime), s.Used.Local().Format(time.DateTime),
			s.Client)
	}
}

func (c accountCommands) sessionEnd(cmd *cobra.Command, args []string) error {
	address, err := cli.AddressArgument(args[0])
	if err != nil {
		return err
	}
	in := manage.SessionEnded{Address: address}
	if len(args) > 1 {
		if in.ID, err = strconv.ParseInt(args[1], 10, 64); err != nil || in.ID <= 0 {
			return cli.UsageOf(cmd,
				fmt.Errorf("%q is not a number; see 'trivet account session list'", args[1]))
		}
	}
	return cli.Call(c.Invocation, cmd, "session.end", in, func(w io.Writer, out manage.SessionEnded) {
		fmt.Fprintf(w, "%s is logged out\n", out.Address)
	})
}
