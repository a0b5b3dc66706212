package accountcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/config"
	"trivet/node/manage"
	"trivet/paging"
	"trivet/storage"
)

var sectionTitles = map[feature.Section]string{
	feature.Addresses: "Further addresses that reach it",
	feature.Delivery:  "Where its mail goes",
	feature.Access:    "Who may read its data or send as it",
	feature.Rights:    "What it owns and may use",
}

func (c accountCommands) listCommand() *cobra.Command {
	cmd := cli.Command("list", manage.ListAccounts.Summary, 0, 0, nil)
	domains := cmd.Flags().StringArray("domain", nil, "list only what is in this domain; may be repeated")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		named := slices.DeleteFunc(*domains, func(domain string) bool { return domain == "" })
		return cli.Call(c.Invocation, cmd, manage.ListAccounts.Name, map[string]any{"domain": named, "logins": true}, printAccounts)
	}
	return cmd
}

func printAccounts(w io.Writer, accounts []accountpart.Summary) {
	fmt.Fprintln(w, "ADDRESS\tMESSAGES\tSIZE\tQUOTA\tNOTES\tLAST LOGIN\tSECOND FACTOR")
	for _, a := range accounts {
		last := "-"
		if !a.LastLogin.IsZero() {
			last = a.LastLogin.Local().Format(time.DateOnly)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", accountRow(a.Account), last, yesOrNo(a.SecondFactor))
	}
}

func accountRow(a storage.Account) string {
	return fmt.Sprintf("%s\t%d\t%s\t%s\t%s", a.Address, a.UsedMessages, config.Size(a.UsedBytes).Rounded(), quotaOf(a), cli.Notes(a))
}

func yesOrNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

func (c accountCommands) view(cmd *cobra.Command, argument string) (v accountpart.View, _ error) {
	address, err := cli.AddressArgument(argument)
	if err != nil {
		return v, err
	}

	err = c.Ask(cmd.Context(), manage.ShowAccount.Name, accountpart.ViewRequest{Name: address, Details: true}, &v)
	return v, err
}

func (c accountCommands) showCommand() *cobra.Command {
	return cli.Command("show ADDRESS", "Show an account with its addresses, forwarding, shares, property and logins", 1, 1,
		func(cmd *cobra.Command, args []string) error {
			v, err := c.view(cmd, args[0])
			if err != nil {
				return err
			}
			return c.Print(v, func(w io.Writer) { printView(w, v) })
		})
}

func printView(w io.Writer, v accountpart.View) {
	fmt.Fprintf(w, "ADDRESS\tMESSAGES\tSIZE\tQUOTA\tNOTES\n%s\n", accountRow(v.Account))

	for _, section := range feature.Sections {
		fmt.Fprintln(w)
		printSection(w, v, section)
	}

	printFates(w, "What others use, and what a departure does to it", v.Shared)

	fmt.Fprintf(w, "\nPassword: %s\n", yesOrNo(!v.NoPassword))
	fmt.Fprintf(w, "\nRecent logins (second factor: %s)\n", yesOrNo(v.SecondFactor))
	for _, l := range v.Logins {
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", l.At.Local().Format(time.DateTime), l.Service, l.Remote, l.Outcome)
	}
	fmt.Fprintf(w, "\nRemove a line by its ID: trivet account entry remove %s ID\n", v.Address)
}

func printSection(w io.Writer, v accountpart.View, section feature.Section) {
	fmt.Fprintln(w, sectionTitles[section])

	entries := v.In(section)
	if len(entries) == 0 {
		fmt.Fprintln(w, "  none")
	}
	for _, e := range entries {
		if e.Suspended {
			e.Kind += " (off)"
		}
		if e.LocalOnly {
			e.Kind += localOnly
		}
		if e.Partial {
			e.Kind += " (with exceptions)"
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", cmp.Or(e.ID, "-"), e.Kind, escaped(e.Name), escaped(e.Detail))
	}
}

func (c accountCommands) entryCommand() *cobra.Command {
	entry := cli.Group("entry", "The lines of 'account show'")
	entry.AddCommand(
		c.entryListCommand("List the lines of 'account show'", feature.Sections...),
		cli.Declared(c.Invocation, accountpart.RemoveEntry, printView),
	)
	return entry
}

func (c accountCommands) accessCommand() *cobra.Command {
	access := cli.Group("access", "Shared mailboxes: who may read an account's mail, or send as it")
	access.AddCommand(
		cli.Declared(c.Invocation, accountpart.GrantAccess, func(w io.Writer, g accountpart.Granted) { printAccess(w, g.View) }),
		cli.Declared(c.Invocation, accountpart.RevokeAccess, printAccess),
		c.entryListCommand("List who may read an account's data, or send as it", feature.Access),
	)
	return access
}

func (c accountCommands) entryListCommand(summary string, sections ...feature.Section) *cobra.Command {
	return cli.Command("list ADDRESS", summary, 1, 1, func(cmd *cobra.Command, args []string) error {
		page := paging.From(cmd.Context()) // of these sections, not of the node's answer
		cmd.SetContext(paging.With(cmd.Context(), paging.Request{}))

		v, err := c.view(cmd, args[0])
		if err != nil {
			return err
		}

		v.Entries = paging.Apply(page, v.In(sections...))
		return c.Print(v.Entries, func(w io.Writer) {
			for _, section := range sections {
				printSection(w, v, section)
			}
		})
	})
}

func printAccess(w io.Writer, v accountpart.View) { printSection(w, v, feature.Access) }

func printOffboarded(w io.Writer, o accountpart.Offboarded) {
	fmt.Fprintf(w, "%s is locked, and keeps its mail until you remove it.\n", o.Address)
	if o.Held > 0 {
		fmt.Fprintf(w, "Its mail to %d recipients is on hold; see 'trivet queue list --state held'.\n", o.Held)
	}
	if o.Scheduled > 0 {
		fmt.Fprintf(w, "Scheduled messages stopped: %d. See its inbox and Drafts.\n", o.Scheduled)
	}

	printFates(w, "What has become of all that others use", o.Effects)
	for _, d := range o.Shared {
		if d.Kind == "collection-share" && d.Fate == feature.Passes {
			fmt.Fprintf(w, "When you remove the account, a colleague who uses %q gets it.\n", d.Name)
		}
	}

	fmt.Fprintln(w)
	o.Shared = nil
	printView(w, o.View)
}

var fateTexts = map[feature.Fate]string{
	feature.Passes: "passes to the successor", feature.Ends: "ends", feature.Stays: "stays until the account is removed",
}

func printFates(w io.Writer, title string, all []feature.Dependent) {
	if len(all) > 0 {
		fmt.Fprintf(w, "\n%s\n", title)
	}
	for _, d := range all {
		fmt.Fprintf(w, "  %s: %s\n", d, fateTexts[d.Fate])
	}
}
