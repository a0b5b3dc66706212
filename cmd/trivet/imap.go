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
	cmd.AddCommand(
		c.withholdCommand(),
		cli.DeclaredAs[control.Nothing](c.Invocation, "imap.withheld", "withheld",
			"List the capabilities that are disabled for accounts and clients", withheldText),
		cli.DeclaredAs[submitterChange](c.Invocation, "imap.submitter", "submitter ADDRESS",
			"Let the account of a submission server read what users send by URL", submittersText),
		cli.DeclaredAs[control.Nothing](c.Invocation, "imap.submitters", "submitters",
			"List the accounts of submission servers", submittersText),
	)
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
			if !change.Undo && !imap.CanWithhold(name) {
				fmt.Fprintf(c.Err, "trivet: warning: IMAP has no capability %q here, so this switches nothing off\n", name)
			}
			change.Capabilities = append(change.Capabilities, strings.ToUpper(name))
		}
		return cli.Call(c.Invocation, cmd, "imap.withhold", change, withheldText)
	}
	return cmd
}

func withheldText(w io.Writer, now imap.Withheld) {
	fmt.Fprintln(w, "FROM\tCAPABILITIES")
	for _, account := range slices.Sorted(maps.Keys(now.Accounts)) {
		fmt.Fprintf(w, "account %s\t%s\n", account, strings.Join(now.Accounts[account], " "))
	}

	for _, client := range slices.Sorted(maps.Keys(now.Clients)) {
		fmt.Fprintf(w, "client %s\t%s\n", client, strings.Join(now.Clients[client], " "))
	}
}

type submitterChange struct {
	Account string `json:"account" cli:"verbatim"`
	Undo    bool   `json:"undo" help:"make it an ordinary account again"`
}

func submittersText(w io.Writer, now manage.Submitters) {
	fmt.Fprintln(w, "ACCOUNT")
	for _, address := range now.Accounts {
		fmt.Fprintln(w, address)
	}
}
