// Package calendarcmd has the commands for calendars and address books.
package calendarcmd

import (
	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/calendars"
	"trivet/storage/collection"
)

// commands builds the commands for one kind of collection: calendars or address books.
type commands struct {
	*cli.Invocation
	kind collection.Kind
	noun string // name of the collection type, with its article
}

// Commands returns the package's top-level commands.
func Commands(c *cli.Invocation) []*cobra.Command {
	events := commands{c, collection.Events, "a calendar"}
	calendar := events.group("calendar", "Calendars and task lists")
	calendar.AddCommand(events.set(), events.publish(), events.subscribe(), events.refresh())
	cards := commands{c, collection.Cards, "an address book"}
	books := cards.group("addressbook", "Address books")
	books.AddCommand(cards.rename())
	return []*cobra.Command{calendar, books}
}

func (c commands) group(name, short string) *cobra.Command {
	group := cli.Group(name, short)
	group.AddCommand(c.list(), c.add(), c.remove(), c.share(), c.importCommand(), c.export(),
		c.history(), c.revert())
	return group
}

// command returns a command whose first argument is an account's address and whose second, if any,
// is the name of a collection.
func (c commands) command(
	use, short string, arguments int, run func(*cobra.Command, calendars.Request, []string) error,
) *cobra.Command {
	return cli.Command(use, short, arguments, arguments,
		func(cmd *cobra.Command, args []string) error {
			address, err := cli.AddressArgument(args[0])
			if err != nil {
				return err
			}
			in := calendars.Request{Address: address, Kind: c.kind}
			if len(args) > 1 {
				in.Name = args[1]
			}
			return run(cmd, in, args)
		})
}

func (c commands) ask(cmd *cobra.Command, verb string, in calendars.Request, out any) error {
	return c.Ask(cmd.Context(), calendars.Subject(c.kind)+"."+verb, in, out)
}
