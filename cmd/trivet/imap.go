package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/imap"
	"trivet/node/control"
	"trivet/node/manage"
)

func (c mailboxCommands) imapCommand() *cobra.Command {
	cmd := cli.Group("imap", "Disabled IMAP capabilities, and submission servers")
	withheld := "List the capabilities that are disabled for accounts and clients"
	cmd.AddCommand(c.withholdCommand(), cli.Command("withheld", withheld, 0, 0, c.withheldList))
	submitters := "List the accounts of submission servers"
	cmd.AddCommand(c.submitterCommand(),
		cli.Command("submitters", submitters, 0, 0, c.submitterList))
	return cmd
}

func (c mailboxCommands) withholdCommand() *cobra.Command {
	cmd := cli.Command("withhold CAPABILITY...",
		"Disable IMAP capabilities for an account or a client",
		1, cli.Unlimited, nil)
	var change manage.Withholding
	flags := cmd.Flags()
	flags.StringVar(&change.Account, "account", "", "address of the account")
	flags.StringVar(&change.Client, "client", "", "part of the name that the client sends in the IMAP ID command")
	flags.BoolVar(&change.Undo, "undo", false, "enable the capabilities again")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if (change.Account == "") == (change.Client == "") {
			return cli.UsageOf(cmd, fmt.Errorf("give exactly one of --account and --client"))
		}
		for _, name := range args {
			change.Capabilities = append(change.Capabilities, strings.ToUpper(name))
		}
		var now imap.Withheld
		if err := c.Ask(cmd.Context(), "imap.withhold", change, &now); err != nil {
			return err
		}
		return c.Print(now, withheldText(now))
	}
	return cmd
}

func (c mailboxCommands) withheldList(cmd *cobra.Command, _ []string) error {
	var now imap.Withheld
	if err := c.Ask(cmd.Context(), "imap.withheld", control.Nothing{}, &now); err != nil {
		return err
	}
	return c.Print(now, withheldText(now))
}

func withheldText(now imap.Withheld) func(io.Writer) {
	return func(w io.Writer) {
		fmt.Fprintln(w, "FROM\tCAPABILITIES")
		for _, account := range slices.Sorted(maps.Keys(now.Accounts)) {
			fmt.Fprintf(w, "account %s\t%s\n", account, strings.Join(now.Accounts[account], " "))
		}
		for _, client := range slices.Sorted(maps.Keys(now.Clients)) {
			fmt.Fprintf(w, "client %s\t%s\n", client, strings.Join(now.Clients[client], " "))
		}
	}
}

func (c mailboxCommands) submitterCommand() *cobra.Command {
	short := "Let the account of a submission server read what users send by URL"
	cmd := cli.Command("submitter ADDRESS", short, 1, 1, nil)
	var change manage.Submitter
	cmd.Flags().BoolVar(&change.Undo, "undo", false, "make it an ordinary account again")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		change.Account = args[0]
		var now manage.Submitters
		if err := c.Ask(cmd.Context(), "imap.submitter", change, &now); err != nil {
			return err
		}
		return c.Print(now, submittersText(now))
	}
	return cmd
}

func (c mailboxCommands) submitterList(cmd *cobra.Command, _ []string) error {
	var now manage.Submitters
	if err := c.Ask(cmd.Context(), "imap.submitters", control.Nothing{}, &now); err != nil {
		return err
	}
	return c.Print(now, submittersText(now))
}

func submittersText(now manage.Submitters) func(io.Writer) {
	return func(w io.Writer) {
		fmt.Fprintln(w, "ACCOUNT")
		for _, address := range now.Accounts {
			fmt.Fprintln(w, address)
		}
	}
}
