package spamcmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/antispam"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
)

type rowLimit struct {
	Limit int `json:"limit" default:"100" help:"maximum number of rows"`
}

type reputationFilter struct {
	Name string `json:"name"`
	rowLimit
}

func printGreylist(w io.Writer, found []storage.GreylistEntry) {
	for _, e := range found {
		state := "waits"
		if !e.Passed.IsZero() {
			state = "passed"
		}
		fmt.Fprintf(w, "%s\t%s\t<%s>\t%s\t%s\n", e.Last.Local().Format(time.DateTime),
			e.Network, e.Sender, e.Recipient, state)
	}
}

func (c spamCommands) reputationCommand() *cobra.Command {
	reputation := cli.Group("reputation", "Reputation of senders, networks and linked hosts")
	cmd := cli.DeclaredAs[reputationFilter](c.Invocation, "spam.reputation", "list [TEXT]",
		"List entries whose name contains TEXT, the latest first", printReputations)
	reputation.AddCommand(
		cmd,
		cli.DeclaredAs[reputationName](c.Invocation, "spam.reputation.forget", "remove NAME",
			"Remove an entry and its greylist records", printForgotten),
	)
	return reputation
}

func printReputations(w io.Writer, found []storage.Reputation) {
	for _, r := range found {
		fmt.Fprintf(w, "%s\t%s\t%.1f ham\t%.1f spam\tsince %s\n", r.Kind, r.Name, r.Wanted,
			r.Unwanted, r.First.Local().Format(time.DateOnly))
	}
}

type reputationName struct {
	Name string `json:"name" cli:"lower"`
}

func printForgotten(w io.Writer, out control.Removed) {
	fmt.Fprintf(w, "%s is forgotten\n", out.Removed)
}

func choiceText(c storage.SpamChoice) string {
	digest := config.Toggle(c.Digest)
	return fmt.Sprintf("%s\tchallenge %s\tdigest %s", c.Address, c.Challenge, digest.String())
}

// changeChoice changes an account's challenge or digest setting and prints the resulting settings.
func (c spamCommands) changeChoice(cmd *cobra.Command, in antispam.ChoiceChange) error {
	return cli.Call(c.Invocation, cmd, "spam.choice", in, func(w io.Writer, out storage.SpamChoice) {
		fmt.Fprintln(w, choiceText(out))
	})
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
	return cli.Call(c.Invocation, cmd, "spam.choices", control.Nothing{},
		func(w io.Writer, all []storage.SpamChoice) {
			for _, choice := range all {
				fmt.Fprintln(w, choiceText(choice))
			}
		})
}

func (c spamCommands) digestCommand() *cobra.Command {
	cmd := cli.Command("digest ADDRESS [on|off]",
		"Show or set whether an account gets a daily list of new Junk and challenged mail", 1, 2, nil)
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
		return cli.Call(c.Invocation, cmd, "spam.digest", control.Named{Name: address},
			func(w io.Writer, out antispam.Digested) {
				fmt.Fprintf(w, "%s: %d messages are listed\n", out.Address, out.Listed)
			})
	}
	return cmd
}

func (c spamCommands) keptCommand() *cobra.Command {
	kept := cli.Group("challenged", "Challenged mail, which waits for its sender's answer")
	list := cli.DeclaredAs[rowLimit](c.Invocation, "spam.kept", "list",
		"List challenged messages, the newest first", printKept)
	printDone := func(done string) func(io.Writer, antispam.KeptID) {
		return func(w io.Writer, out antispam.KeptID) { fmt.Fprintf(w, "%d is %s\n", out.ID, done) }
	}
	kept.AddCommand(
		list,
		cli.DeclaredAs[antispam.KeptID](c.Invocation, "spam.kept.show", "show ID", "Show a challenged message",
			func(w io.Writer, k antispam.KeptShown) { printKept(w, []antispam.KeptShown{k}) }),
		cli.DeclaredAs[antispam.KeptID](c.Invocation, "spam.release", "release ID",
			"Deliver a challenged message, as if the sender had answered", printDone("delivered")),
		cli.DeclaredAs[antispam.KeptID](c.Invocation, "spam.drop", "remove ID",
			"Discard a challenged message", printDone("discarded")),
	)
	return kept
}

func printKept(w io.Writer, found []antispam.KeptShown) {
	for _, k := range found {
		state := "until " + k.Expires.Local().Format(time.DateTime)
		if !k.Released.IsZero() {
			state = "released"
		}
		fmt.Fprintf(w, "%d\t%s\t<%s>\t%s\t%s\t%s\n", k.ID,
			k.Created.Local().Format(time.DateTime), k.Sender,
			strings.Join(k.Accounts, " "), state, k.Subject)
	}
}
