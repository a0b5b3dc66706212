package flowcmd

import (
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	banpart "trivet/internal/feature/ban/part"
	"trivet/node/config"
	"trivet/node/manage"
	"trivet/storage"
)

func (c flowCommands) banCommand() *cobra.Command {
	ban := cli.Group("ban", "Networks whose connections or logins are refused")
	ban.AddCommand(
		c.banListCommand(),
		c.banAddCommand(),
		cli.Command("remove NETWORK", "End the ban and the lockouts of a network", 1, 1, c.banRemove),
	)
	return ban
}

// networkArgument reads an address or a network; an IPv6 address stands for its /64.
func networkArgument(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return storage.Network(a), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p, config.Usagef(
			"%q is neither an address such as 192.0.2.1 nor a network such as 192.0.2.0/24", text)
	}
	return p.Masked(), nil
}

func (c flowCommands) banListCommand() *cobra.Command {
	cmd := cli.Command("list", "List the bans in force, and the lockouts after failed logins", 0, 0, nil)
	lockouts := cmd.Flags().Bool("lockouts", false, "include lockouts in JSON too")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		// A program may pass the JSON to a firewall, which would turn a lock-out into a ban.
		return cli.Call(c.Invocation, cmd, "ban.list", banpart.Selection{Lockouts: *lockouts || !c.JSON}, printBans)
	}
	return cmd
}

func printBans(w io.Writer, bans []banpart.Entry) {
	for _, b := range bans {
		until := "permanent"
		if !b.Expires.IsZero() {
			until = "until " + b.Expires.Local().Format(time.DateTime)
		}
		if b.Lockout {
			b.Reason = "lockout on " + b.Node + ": " + b.Reason
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", b.Network, until, b.Reason)
	}
}

func (c flowCommands) banAddCommand() *cobra.Command {
	cmd := cli.Command("add NETWORK",
		"Refuse all connections of an address or a network, on all nodes",
		1, 1, nil)
	var length config.Duration
	flags := cmd.Flags()
	flags.Var(&length, "for", "how long; without it, permanently")
	reason := flags.String("reason", "", "a note for the list")
	force := flags.Bool("force", false, "even if somebody has logged in from there")
	cli.HideDefaults(cmd, "for")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		network, err := networkArgument(args[0])
		if err != nil {
			return err
		}
		in := manage.BanChange{Ban: storage.Ban{Network: network, Reason: *reason}, Force: *force}
		if length > 0 {
			in.Expires = time.Now().Add(time.Duration(length))
		}
		return cli.Call(c.Invocation, cmd, "ban.add", in, func(w io.Writer, out storage.Ban) {
			fmt.Fprintf(w, "%s is banned\n", out.Network)
		})
	}
	return cmd
}

func (c flowCommands) banRemove(cmd *cobra.Command, args []string) error {
	network, err := networkArgument(args[0])
	if err != nil {
		return err
	}
	return cli.Call(c.Invocation, cmd, "ban.lift", storage.Ban{Network: network},
		func(w io.Writer, out banpart.Lifted) {
			fmt.Fprintf(w, "lifted the ban on %s\n", out.Removed.Removed)
			for _, node := range out.Silent {
				fmt.Fprintf(w, "%s did not answer; a lockout there ends by itself\n", node)
			}
		})
}
