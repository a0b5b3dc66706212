// Package fetchcmd has the commands for scheduled fetching.
package fetchcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/fetching"
)

// Command returns `trivet fetch`.
func Command(c *cli.Invocation) *cobra.Command {
	clients := cli.Group("client", "OAuth clients by which users log in to import or fetch mail")
	clients.AddCommand(
		cli.Declared(c, fetching.SetClient, printClients),
		cli.Declared(c, fetching.ListClients, printClients),
		cli.Declared(c, fetching.RemoveClient, cli.PrintRemoved),
	)
	group := cli.Group("fetch", "Fetch mail from accounts at other servers, on a schedule")
	group.AddCommand(
		cli.Declared(c, fetching.Add, printSource),
		cli.Declared(c, fetching.List, printSources),
		cli.Declared(c, fetching.Set, printSource),
		cli.DeclaredWithCheck(c, fetching.Run, printSource, failure),
		cli.Declared(c, fetching.Remove, cli.PrintRemoved),
		clients,
	)
	return group
}

func failure(s fetching.Source) error {
	if s.Problem != "" {
		return errors.New(s.Detail)
	}
	return nil
}

func printSource(w io.Writer, s fetching.Source) { printSources(w, []fetching.Source{s}) }

func printSources(w io.Writer, list []fetching.Source) {
	fmt.Fprintln(w, "ACCOUNT\tID\tSERVER\tUSER\tMAILBOX\tEVERY\tDELETE\tFETCHED\tCHECKED\tPROBLEM")
	for _, s := range list {
		every, checked := fmt.Sprint(s.Minutes, "m"), "never"
		if s.Paused {
			every = "paused"
		}
		if !s.Checked.IsZero() {
			checked = s.Checked.Local().Format(time.DateTime)
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%s\t%s\t%t\t%d\t%s\t%s\n", s.Address, s.ID, s.Server, s.User,
			s.Mailbox, every, s.Delete, s.Fetched, checked, cmp.Or(s.Detail, s.Problem, "none"))
	}
}

func printClients(w io.Writer, c fetching.Clients) {
	fmt.Fprintf(w, "hosts\t%s\nredirect URI\t%s\n", cmp.Or(strings.Join(c.Hosts, ", "), "none"),
		cmp.Or(c.RedirectURI, "none: this node has no https listener"))
}
