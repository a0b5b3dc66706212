package calendarcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/calendars"
	"trivet/node/control"
	"trivet/storage/collection"
)

func table(entries ...calendars.Entry) func(io.Writer) {
	return func(w io.Writer) {
		fmt.Fprintln(w, "NAME\tHOLDS\tSLUG\tNOTES")
		for _, e := range entries {
			notes := strings.Fields(e.Resource)
			if e.Invitations {
				notes = append(notes, "receives invitations")
			}
			if e.Journal {
				notes, e.Kind = append(notes, "journal"), "entries"
			}
			if e.Published {
				notes = append(notes, "published")
			}
			if e.Subscribed {
				notes = append(notes, cmp.Or(e.Problem, "subscribed"))
			}
			for _, who := range slices.Sorted(maps.Keys(e.Shares)) {
				notes = append(notes, who+" may "+e.Shares[who])
			}
			fmt.Fprintf(w, "%s\t%d %s\t%s\t%s\n", e.Name, e.Objects, e.Kind, e.Slug,
				strings.Join(notes, ", "))
		}
	}
}

// change calls an operation on a collection and prints the updated collection.
func (c commands) change(cmd *cobra.Command, verb string, in calendars.Request) error {
	var out calendars.Entry
	if err := c.ask(cmd, verb, in, &out); err != nil {
		return err
	}
	if verb == "refresh" && out.Problem != "" {
		return errors.New(out.Problem)
	}
	for _, who := range slices.Sorted(maps.Keys(out.Wider)) {
		fmt.Fprintf(c.Err, "trivet: warning: %s may still %s it, by the share with %s; change that share too\n", in.Share.Grantee, out.Wider[who], who)
	}
	return c.Print(out, table(out))
}

func (c commands) list() *cobra.Command {
	return c.command("list ADDRESS", "List the collections of an account, with their shares", 1,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			var out []calendars.Entry
			if err := c.ask(cmd, "list", in, &out); err != nil {
				return err
			}
			return c.Print(out, table(out...))
		})
}

func (c commands) add() *cobra.Command {
	var tasks, journal bool
	cmd := c.command("add ADDRESS NAME", "Create "+c.noun, 2,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			if tasks || journal {
				in.Kind = collection.Tasks
			}
			if journal {
				holds := map[bool]string{false: "VJOURNAL", true: "VTODO VJOURNAL"}
				in.Properties = map[string]string{collection.PropertyComponents: holds[tasks]}
			}
			return c.change(cmd, "add", in)
		})
	if c.kind == collection.Events {
		cmd.Flags().BoolVar(&tasks, "tasks", false, "create a task list instead of a calendar")
		cmd.Flags().BoolVar(&journal, "journal", false,
			"create a journal, or with --tasks a list for tasks and journal entries")
	}
	return cmd
}

func (c commands) remove() *cobra.Command {
	var silent bool
	cmd := c.command("remove ADDRESS NAME", "Delete "+c.noun+" and all that is in it", 2,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			var out control.Removed
			in.Silent = silent
			if err := c.ask(cmd, "remove", in, &out); err != nil {
				return err
			}
			return c.Print(out, cli.Line("removed %s", out.Removed))
		})
	if c.kind == collection.Events {
		cmd.Flags().BoolVar(&silent, "silent", false, "do not cancel or decline its meetings")
	}
	return cmd
}

func (c commands) share() *cobra.Command {
	return c.command("share ADDRESS NAME WHO ACCESS",
		"Share "+c.noun+" with an account or the domain: read, write, manage or none", 4,
		func(cmd *cobra.Command, in calendars.Request, args []string) error {
			for access := range collection.Own {
				if access.String() == args[3] {
					in.Share = collection.Share{Grantee: args[2], Access: access}
					return c.change(cmd, "share", in)
				}
			}
			return cli.UsageOf(cmd, errors.New("ACCESS must be read, write, manage or none"))
		})
}

func (c commands) set() *cobra.Command {
	flags := map[string]string{
		collection.PropertyName:     "its new name",
		collection.PropertyColor:    "as #3366cc",
		collection.PropertyZone:     "time zone of all-day events and floating times, as Europe/Berlin",
		collection.PropertyResource: "room or resource: accept invitations when free",
	}
	var invitations, keepClosed bool
	cmd := c.command("set ADDRESS NAME", "Change a calendar, or make its account a room", 2,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			in.Properties, in.Invitations, in.KeepClosed = map[string]string{}, invitations, &keepClosed
			for name := range flags {
				if flag := cmd.Flag(name); flag.Changed {
					in.Properties[name] = flag.Value.String()
				}
			}
			return c.change(cmd, "set", in)
		})
	for name, usage := range flags {
		cmd.Flags().String(name, "", usage)
	}
	cmd.Flags().BoolVar(&invitations, "invitations", false, "put new invitations into this calendar")
	cmd.Flags().BoolVar(&keepClosed, "keep-closed", true, "with --invitations: do not open it to those who may send as the account; =false opens")
	return cmd
}

func (c commands) rename() *cobra.Command {
	var name string
	cmd := c.command("set ADDRESS NAME", "Rename "+c.noun, 2,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			if name == "" {
				return cli.UsageOf(cmd, errors.New("--name is missing"))
			}
			in.Properties = map[string]string{collection.PropertyName: name}
			return c.change(cmd, "set", in)
		})
	cmd.Flags().StringVar(&name, "name", "", "its new name")
	return cmd
}

func (c commands) publish() *cobra.Command {
	var off bool
	cmd := c.command("publish ADDRESS NAME", "Make a secret link to read a calendar", 2,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			var out calendars.Link
			in.Off = off
			if err := c.ask(cmd, "publish", in, &out); err != nil {
				return err
			}
			return c.Print(out, cli.Line("%s", cmp.Or(out.URL, "the link is revoked")))
		})
	cmd.Flags().BoolVar(&off, "revoke", false, "revoke the link without creating a new one")
	return cmd
}

func (c commands) subscribe() *cobra.Command {
	return c.command("subscribe ADDRESS NAME URL", "Mirror a calendar from the web, read-only", 3,
		func(cmd *cobra.Command, in calendars.Request, args []string) error {
			in.Source.URL = args[2]
			return c.change(cmd, "add", in)
		})
}

func (c commands) refresh() *cobra.Command {
	return c.command("refresh ADDRESS NAME", "Fetch a subscription now", 2,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			return c.change(cmd, "refresh", in)
		})
}

func (c commands) history() *cobra.Command {
	return c.command("history ADDRESS NAME", "List what was overwritten or deleted lately", 2,
		func(cmd *cobra.Command, in calendars.Request, _ []string) error {
			out := []collection.Version{}
			if err := c.ask(cmd, "history", in, &out); err != nil {
				return err
			}
			return c.Print(out, func(w io.Writer) {
				fmt.Fprintln(w, "VERSION\tUNTIL\tTITLE")
				for _, v := range out {
					fmt.Fprintf(w, "%d\t%s\t%s\n", v.ID, v.Replaced.Local().Format(time.DateTime),
						v.Title)
				}
			})
		})
}

func (c commands) revert() *cobra.Command {
	return c.command("revert ADDRESS NAME VERSION", "Restore a version from the history", 3,
		func(cmd *cobra.Command, in calendars.Request, args []string) (err error) {
			if in.Version, err = strconv.ParseInt(args[2], 10, 64); err != nil {
				return cli.UsageOf(cmd, errors.New("VERSION must be a number from the history"))
			}
			return c.change(cmd, "revert", in)
		})
}
