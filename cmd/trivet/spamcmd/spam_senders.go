package spamcmd

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/antispam"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
)

// listLimit is the default of --limit.
const listLimit = 100

func (c spamCommands) greylistCommand() *cobra.Command {
	cmd := cli.Command("greylist", "List greylisted senders, the latest first", 0, 0, nil)
	limit := cmd.Flags().Int("limit", listLimit, "maximum number of rows")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		found := []storage.GreylistEntry{}
		if err := c.Ask(cmd.Context(), "spam.greylist", antispam.ListRequest{Limit: *limit},
			&found); err != nil {
			return err
		}
		return c.Print(found, func(w io.Writer) {
			for _, e := range found {
				state := "waits"
				if !e.Passed.IsZero() {
					state = "passed"
				}
				fmt.Fprintf(w, "%s\t%s\t<%s>\t%s\t%s\n", e.Last.Local().Format(time.DateTime),
					e.Network, e.Sender, e.Recipient, state)
			}
		})
	}
	return cmd
}

func (c spamCommands) reputationCommand() *cobra.Command {
	reputation := cli.Group("reputation", "Reputation of senders, networks and linked hosts")
	cmd := cli.Command("list [TEXT]", "List entries whose name contains TEXT, the latest first", 0,
		1,
		nil)
	limit := cmd.Flags().Int("limit", listLimit, "maximum number of rows")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := antispam.ListRequest{Limit: *limit}
		if len(args) > 0 {
			in.Name = args[0]
		}
		found := []storage.Reputation{}
		if err := c.Ask(cmd.Context(), "spam.reputation", in, &found); err != nil {
			return err
		}
		return c.Print(found, func(w io.Writer) {
			for _, r := range found {
				fmt.Fprintf(w, "%s\t%s\t%.1f ham\t%.1f spam\tsince %s\n", r.Kind, r.Name, r.Wanted,
					r.Unwanted, r.First.Local().Format(time.DateOnly))
			}
		})
	}
	reputation.AddCommand(
		cmd,
		cli.Command("forget NAME", "Remove an entry and its greylist records", 1, 1,
			c.reputationForget),
	)
	return reputation
}

func (c spamCommands) reputationForget(cmd *cobra.Command, args []string) error {
	var out control.Removed
	if err := c.Ask(cmd.Context(), "spam.reputation.forget",
		control.Named{Name: strings.ToLower(args[0])}, &out); err != nil {
		return err
	}
	return c.Print(out, cli.Line("%s is forgotten", out.Removed))
}

func choiceText(c storage.SpamChoice) string {
	digest := config.Toggle(c.Digest)
	return fmt.Sprintf("%s\tchallenge %s\tdigest %s", c.Address, c.Challenge, digest.String())
}

// changeChoice changes an account's challenge or digest setting and prints the resulting settings.
func (c spamCommands) changeChoice(cmd *cobra.Command, in antispam.ChoiceChange) error {
	var out storage.SpamChoice
	if err := c.Ask(cmd.Context(), "spam.choice", in, &out); err != nil {
		return err
	}
	return c.Print(out, cli.Line("%s", choiceText(out)))
}

func (c spamCommands) challengeCommand() *cobra.Command {
	return cli.Command("challenge [ADDRESS [off|refuse|defer]]",
		"Show or set whether unknown senders are challenged", 0, 2,
		func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.choices(cmd)
			}
			address, err := cli.AddressArgument(args[0])
			if err != nil {
				return err
			}
			in := antispam.ChoiceChange{Address: address}
			if len(args) > 1 {
				in.Challenge = new(storage.ChallengeMode)
				if err := in.Challenge.UnmarshalText([]byte(args[1])); err != nil {
					return cli.UsageOf(cmd, err)
				}
			}
			return c.changeChoice(cmd, in)
		})
}

// choices lists the accounts that have their own challenge or digest setting.
func (c spamCommands) choices(cmd *cobra.Command) error {
	all := []storage.SpamChoice{}
	if err := c.Ask(cmd.Context(), "spam.choices", control.Nothing{}, &all); err != nil {
		return err
	}
	return c.Print(all, func(w io.Writer) {
		for _, choice := range all {
			fmt.Fprintln(w, choiceText(choice))
		}
	})
}

func (c spamCommands) digestCommand() *cobra.Command {
	cmd := cli.Command("digest ADDRESS [on|off]",
		"Show or set whether an account gets a daily list of new mail in Junk", 1, 2, nil)
	now := cmd.Flags().Bool("now", false, "send a digest now, of the mail since the last one")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, err := cli.AddressArgument(args[0])
		if err != nil {
			return err
		}
		in := antispam.ChoiceChange{Address: address}
		if len(args) > 1 {
			var on config.Toggle
			if err := on.Set(args[1]); err != nil {
				return cli.UsageOf(cmd, err)
			}
			in.Digest = (*bool)(&on)
		}
		if !*now {
			return c.changeChoice(cmd, in)
		}
		if in.Digest != nil {
			return cli.UsageOf(cmd,
				fmt.Errorf("--now cannot be combined with on or off"))
		}
		var out antispam.Digested
		if err := c.Ask(cmd.Context(), "spam.digest", control.Named{Name: address},
			&out); err != nil {
			return err
		}
		return c.Print(out, cli.Line("%s: %d messages are listed", out.Address, out.Listed))
	}
	return cmd
}

func (c spamCommands) keptCommand() *cobra.Command {
	kept := cli.Group("kept", "Mail held until its sender answers a challenge")
	list := cli.Command("list", "List held messages, the newest first", 0, 0, nil)
	limit := list.Flags().Int("limit", listLimit, "maximum number of rows")
	list.RunE = func(cmd *cobra.Command, _ []string) error {
		found := []antispam.KeptShown{}
		if err := c.Ask(cmd.Context(), "spam.kept", antispam.ListRequest{Limit: *limit},
			&found); err != nil {
			return err
		}
		return c.Print(found, func(w io.Writer) {
			for _, k := range found {
				state := "until " + k.Expires.Local().Format(time.DateTime)
				if !k.Released.IsZero() {
					state = "released"
				}
				fmt.Fprintf(w, "%d\t%s\t<%s>\t%s\t%s\n", k.ID,
					k.Created.Local().Format(time.DateTime), k.Sender,
					strings.Join(k.Accounts, " "), state)
			}
		})
	}
	change := func(operation, done string) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 64)
			if err != nil {
				return cli.UsageOf(cmd,
					fmt.Errorf("%q is not a number; see 'trivet spam kept list'", args[0]))
			}
			var out antispam.KeptID
			if err := c.Ask(cmd.Context(), operation, antispam.KeptID{ID: id}, &out); err != nil {
				return err
			}
			return c.Print(out, cli.Line("%d is %s", out.ID, done))
		}
	}
	kept.AddCommand(
		list,
		cli.Command("release ID", "Deliver a held message, as if the sender had answered", 1, 1,
			change("spam.release", "delivered")),
		cli.Command("drop ID", "Discard a held message", 1, 1, change("spam.drop", "discarded")),
	)
	return kept
}
