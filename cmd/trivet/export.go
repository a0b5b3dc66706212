package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/imap/migrate"
	"trivet/node/config"
	"trivet/node/transfer"
)

// exportCommand returns `trivet export`.
func (c mailboxCommands) exportCommand() *cobra.Command {
	cmd := cli.Group("export", "Write the mail of an account to Maildir or mbox")
	cmd.AddCommand(
		c.exportTo("maildir DIR",
			"Write a Maildir++: INBOX in the directory, other folders below it as .Sent, .Work.2026",
			migrate.NewMaildir),
		c.exportTo("mbox DIR", "Write an mbox file for each folder (mboxrd)",
			migrate.NewMbox),
	)
	return cmd
}

// exportTo returns the subcommand of 'export' for the format that target writes.
func (c mailboxCommands) exportTo(
	use, short string, target func(path string) (migrate.Target, error),
) *cobra.Command {
	cmd := cli.Command(use, short, 1, 1, nil)
	var from transfer.Account
	flags := cmd.Flags()
	flags.StringVar(&from.Address, "account", "", "address of the account (required)")
	flags.StringVar(&from.Server, "server", "", "imaps://HOST of the Trivet to export from; "+
		"empty: the node that runs on the data directory")
	stdin := flags.Bool("password-stdin", false,
		"read the password of that Trivet from standard input")
	mailboxes := flags.StringArray("mailbox", nil, "folder to export; may be repeated; none: all")
	quiet := flags.Bool("quiet", false, "no progress bar")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if from.Address == "" {
			return cli.UsageOf(cmd, fmt.Errorf("--account is missing"))
		}

		secret := &importOptions{MailImport: transfer.MailImport{To: from}, stdin: *stdin}
		if err := c.readServerSecret(secret); err != nil {
			return err
		}

		from = secret.To
		t, err := target(args[0])
		if err != nil {
			return err
		}

		d, err := from.Open(cmd.Context(), c.Dir)
		if err != nil {
			return err
		}

		result, err := migrate.Export(cmd.Context(), d, t, *mailboxes,
			cli.NewProgressBar(c.Err, *quiet || c.JSON))
		if err != nil {
			return err
		}

		return c.Print(result, func(w io.Writer) {
			for _, m := range result.Mailboxes {
				fmt.Fprintf(w, "%s\t%d messages\n", m.Mailbox, m.Messages)
			}
			fmt.Fprintf(w, "exported\t%d messages, %s\n", result.Messages,
				config.Size(result.Octets).Rounded())
			printNotes(w, result.Notes)
		})
	}
	return cmd
}
