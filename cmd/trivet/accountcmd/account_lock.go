package accountcmd

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/access"
)

// lockCommand fails if something of the account may still be open or go out.
func (c accountCommands) lockCommand() *cobra.Command {
	return cli.DeclaredWithCheck(c.Invocation, access.LockAccount, printLocked,
		func(l access.Locked) error {
			if l.InFlight > 0 {
				return fmt.Errorf("%d recipients are being tried and could not be put on hold; "+
					"run this again in a minute", l.InFlight)
			}
			return nil
		})
}

func printLocked(w io.Writer, l access.Locked) {
	fmt.Fprintf(w, "%s is locked: it is disabled, and its password is void.\n", l.Address)
	fmt.Fprintf(w, "sessions ended\t%d\napp passwords revoked\t%d\ntokens revoked\t%d\n",
		l.Sessions, l.AppPasswords, l.Tokens)
	fmt.Fprintf(w, "devices revoked\t%d\n", l.Devices)
	fmt.Fprintf(w, "calendar links revoked\t%d\nscheduled messages stopped\t%d\n", l.Links, l.Scheduled)
	fmt.Fprintf(w, "queued recipients on hold\t%d\n", l.Held)
	printSilent(w, l.Silent)
	printLeftovers(w, "Switched off; the owner can switch these on again:", l.Review, true)
	printLeftovers(w, "Still in effect; review with the owner, and see 'trivet account show':", l.Review, false)
	if l.Held > 0 {
		fmt.Fprintln(w, "\nSee the mail on hold with 'trivet queue list --state held'.")
	}
	fmt.Fprintf(w, "\nTo give it back: trivet account password %s && trivet account enable %[1]s\n",
		l.Address)
}

func printLeftovers(w io.Writer, title string, all []access.Leftover, suspended bool) {
	some := slices.DeleteFunc(slices.Clone(all), func(left access.Leftover) bool { return left.Suspended != suspended })
	if len(some) > 0 {
		fmt.Fprintln(w, "\n"+title)
	}

	for _, left := range some {
		fmt.Fprintf(w, "  %s\t%s\t%s\n", left.Kind, escaped(left.Name), escaped(left.Detail))
	}
}

// escaped is a user's text with escapes for what would affect a terminal or a table.
func escaped(text string) string {
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}

func printSilent(w io.Writer, nodes []string) {
	if len(nodes) > 0 {
		fmt.Fprintf(w, "No answer from %s: more connections may be open there.\n",
			strings.Join(nodes, ", "))
	}
}

func (c accountCommands) connectionCommand() *cobra.Command {
	connection := cli.Group("connection", "Open connections of an account")
	connection.AddCommand(
		cli.Declared(c.Invocation, access.ListConnections, printConnections),
		cli.Named("remove", cli.Declared(c.Invocation, access.EndConnection, func(w io.Writer, d access.Disconnected) {
			fmt.Fprintf(w, "connections closed: %d\n", d.Closed)
			printSilent(w, d.Silent)
		})),
	)
	return connection
}

func printConnections(w io.Writer, open access.Connections) {
	fmt.Fprintln(w, "ID\tSERVICE\tFROM\tCREDENTIAL\tSINCE\tNODE")
	for _, c := range open.Connections {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", c.ID, c.Service, c.Remote,
			strings.TrimSpace(c.Credential+" "+escaped(c.Name)), c.Since.Local().Format(time.DateTime),
			c.Node)
	}
	printSilent(w, open.Silent)
}
