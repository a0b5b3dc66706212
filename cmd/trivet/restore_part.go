package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/node/backups"
	"trivet/node/transfer"
)

func partFlags(cmd *cobra.Command, p *backups.Part) {
	flags := cmd.Flags()
	flags.StringVar(&p.Account, "account", "",
		"restore only this account's mail, calendars and contacts, into the running node")
	flags.BoolVar(&p.Missing, "missing", false, "restore only the messages that the account lacks, into their folders")
	flags.StringVar(&p.Folder, "folder", "", "restore only what this folder and its subfolders lack; copy all of them if --into is given")
	flags.StringVar(&p.Calendar, "calendar", "", "restore only what this calendar or task list lacks")
	flags.StringVar(&p.AddressBook, "address-book", "", "restore only what this address book lacks")
	flags.StringVar(&p.To, "to", "", "account that receives the data or owns the database; empty: the same account")
	flags.StringVar(&p.Site, "site", "", "restore only this site, into the running node")
	flags.StringVar(&p.Into, "into", "",
		"parent folder for the restored folders; empty: 'Restored DATE'")
	flags.StringVar(&p.Database, "database", "",
		"restore only this database, into the running node")
	flags.StringVar(&p.As, "as", "", "name of the restored database; empty: its original name")
}

// restorePart restores a site, a database or an account's data into the running node, and prints the
// result.
func (c backupCommands) restorePart(ctx context.Context, part *backups.Part) error {
	if part.Site != "" {
		result, err := part.RestoreSite(ctx)
		c.note(part.Notes)
		if err != nil && len(result.Notes) == 0 {
			return err
		}

		return cmp.Or(err, c.Print(result, func(w io.Writer) {
			if err == nil {
				fmt.Fprintf(w, "restored\tsite %s\n", result.Site)
			}
			printNotes(w, result.Notes)
		}))
	}

	if part.Database != "" {
		result, err := part.RestoreDatabase(ctx)
		c.note(part.Notes)
		if err != nil {
			return err
		}
		fmt.Fprintln(c.Err, "note: grants and tokens are not restored; see 'trivet database grant'")
		return printCopied(c.Invocation, result)
	}

	result, err := part.RestoreAccount(ctx)
	if err != nil {
		return err
	}

	err = c.Print(result, func(w io.Writer) {
		fmt.Fprintf(w, "account\t%s\n", result.Account)
		if len(result.Mailboxes) > 0 {
			printImported(w, result.Imported)
		} else {
			printNotes(w, result.Notes)
		}

		if result.Objects > 0 || len(result.Mailboxes) == 0 {
			fmt.Fprintf(w, "restored\t%d events, tasks and cards\n", result.Objects)
		}
	})
	if err != nil {
		return err
	}

	if result.Messages == 0 && result.Objects == 0 {
		fmt.Fprintln(c.Err, "note: this backup added no mail, events or cards; "+
			"to use one from before the loss, see 'trivet backup list' and add --at ID")
	}
	return transfer.Incomplete(result.Imported)
}
