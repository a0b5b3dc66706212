package accountcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/partial"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

func (c addressCommands) groupCommand() *cobra.Command {
	g := cli.Group("group", "Groups: simple mailing lists")
	g.AddCommand(
		c.groupAddCommand(),
		cli.DeclaredAs[control.Nothing](c.Invocation, "group.list", "list",
			"List the groups", printGroups),
		c.groupSetCommand(),
		cli.DeclaredAs[control.Named](c.Invocation, "group.remove", "remove ADDRESS",
			"Remove a group", cli.PrintRemoved),
	)
	return g
}

// groupFlags holds the flags of 'group add' and 'group set'.
type groupFlags struct {
	name, owner, senders string
	sendAs               bool
	allow                []string
}

func (f *groupFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.name, "name", "", "name of the list, for List-Id")
	flags.StringVar(&f.owner, "owner", "", "who gets bounces; without it, the domain's postmaster")
	flags.StringVar(&f.senders, "senders", "members",
		"who may send to it: anyone, local (accounts of this system), members, or listed")
	flags.StringSliceVar(&f.allow, "allow", nil,
		"addresses that may send to it whatever --senders says")
	flags.BoolVar(&f.sendAs, "send-as", false, "its members may send in its name")
}

// request returns the keys of the flags that were given. If all is set, as for a new group, it has the
// defaults too.
func (f *groupFlags) request(cmd *cobra.Command, address string, all bool) (map[string]any, error) {
	var g storage.Group
	if err := g.Senders.UnmarshalText([]byte(f.senders)); err != nil {
		return nil, cli.UsageOf(cmd, fmt.Errorf("--senders must be anyone, local, members or listed"))
	}

	in := map[string]any{"address": address}
	add := func(flag, key string, value any) {
		if all || cmd.Flags().Changed(flag) {
			in[key] = value
		}
	}
	add("name", "name", f.name)
	add("owner", "owner", cmp.Or(f.owner, "postmaster"+address[strings.LastIndexByte(address, '@'):]))
	add("send-as", "send_as", f.sendAs)
	add("allow", "listed", f.allow)
	add("senders", "senders", g.Senders)
	return in, nil
}

// addressArguments validates a local address followed by recipient addresses.
func addressArguments(args []string) ([]string, error) {
	if _, err := cli.NewAddressArgument(args[0]); err != nil {
		return nil, err
	}
	return checkedArguments(args, cli.RecipientArgument)
}

// memberArgument returns an address in the form that a group keeps.
func memberArgument(address string) (string, error) {
	member, err := directory.CanonicalRecipient(address)
	if err != nil {
		return "", config.Usagef("%w", err)
	}
	return member, nil
}

func checkedArguments(args []string, check func(string) (string, error)) ([]string, error) {
	addresses := make([]string, len(args))
	for i, arg := range args {
		var err error
		if addresses[i], err = check(arg); err != nil {
			return nil, err
		}
	}
	return addresses, nil
}

func (c addressCommands) groupAddCommand() *cobra.Command {
	var f groupFlags
	cmd := cli.Command("add ADDRESS MEMBER...", "Create a group with local or remote members; *@DOMAIN is all of a domain's accounts", 1,
		cli.Unlimited, nil)
	f.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		addresses, err := addressArguments(args)
		if err != nil {
			return err
		}
		in, err := f.request(cmd, addresses[0], true)
		if err != nil {
			return err
		}

		in["members"] = addresses[1:]
		return c.changeGroup(cmd.Context(), "group.add", in)
	}
	return cmd
}

func (c addressCommands) changeGroup(ctx context.Context, operation string, in map[string]any) error {
	var out struct {
		storage.Group
		Warnings []string `json:"warnings,omitempty"`
	}
	if err := c.Ask(ctx, operation, in, &out); err != nil {
		return err
	}

	for _, warning := range out.Warnings {
		fmt.Fprintln(c.Err, "trivet: warning:", warning)
	}

	members := fmt.Sprint(len(out.Members), " members")
	if len(out.Members) == 1 {
		members = "1 member"
	}
	return c.Print(out, cli.Line("mail for %s goes to %s; %s may send to it", out.Address, members, out.Senders))
}

func (c addressCommands) groupSetCommand() *cobra.Command {
	var f groupFlags
	cmd := cli.Command("set ADDRESS", "Change a group and its members", 1, 1, nil)
	f.register(cmd)
	join := cmd.Flags().StringSlice("join", nil, "members to add")
	leave := cmd.Flags().StringSlice("leave", nil, "members to remove")
	cli.HideDefaults(cmd, "senders")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, err := cli.AddressArgument(args[0])
		if err != nil {
			return err
		}
		joining, err := checkedArguments(*join, cli.RecipientArgument)
		if err != nil {
			return err
		}
		leaving, err := checkedArguments(*leave, memberArgument)
		if err != nil {
			return err
		}
		in, err := f.request(cmd, address, false)
		if err != nil {
			return err
		}

		in["join"], in["leave"] = joining, leaving
		return c.changeGroup(cmd.Context(), partial.Name("group.set", cmd.Flags()), in)
	}
	return cmd
}

func printGroups(w io.Writer, groups []storage.Group) {
	for _, g := range groups {
		fmt.Fprintf(w, "%s\tfrom %s\t%s\n", g.Address, g.Senders, strings.Join(g.Members, ", "))
	}
}
