package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/imap/migrate"
	"trivet/internal/base/printable"
	"trivet/node/config"
	"trivet/node/transfer"
)

// mailboxCommands are the commands for IMAP, and the import and export of mail.
type mailboxCommands struct{ *cli.Invocation }

// importCommand returns `trivet import`.
func (c mailboxCommands) importCommand() *cobra.Command {
	cmd := cli.Group("import", "Import mail into an account, from IMAP, Maildir or mbox")
	cmd.AddCommand(c.importIMAPCommand(), c.importMaildirCommand(), c.importMboxCommand())
	return cmd
}

// importOptions are the flags that every import has.
type importOptions struct {
	transfer.MailImport
	stdin bool // the password for --server comes on standard input
	quiet bool
}

func (o *importOptions) flags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&o.To.Address, "account", "", "address of the account to import into (required)")
	flags.StringVar(&o.To.Server, "server", "", "imaps://HOST of the Trivet to import into; "+
		"empty: the node that runs on the data directory")
	flags.BoolVar(&o.stdin, "password-stdin", false, "read the passwords from standard input, "+
		"a line each: of the source, if it has one, then of the Trivet to import into")
	flags.BoolVar(&o.DryRun, "dry-run", false, "show what would be imported, and change nothing")
	flags.BoolVar(&o.Delete, "delete", false,
		"also delete here the messages and folders that were imported earlier and are gone "+
			"from the source")
	flags.BoolVar(&o.Again, "again", false, "also import the messages that were imported before and have been deleted here")
	flags.StringVar(&o.Into, "into", "", "folder to import below; empty: the top level")
	flags.StringArrayVar(&o.Exclude, "exclude", nil,
		"source folder to exclude, with * as a wildcard; may be repeated")
	flags.StringVar(&o.Journal, "journal", "", "file that records the source's flags and keys, "+
		"so that a repeated import reads only what is new; empty: one in the data directory")
	flags.BoolVar(&o.quiet, "quiet", false, "no progress bar")
}

// importFilesCommand returns a command that imports mail from files. source opens the files at root
// before any connection is made.
func (c mailboxCommands) importFilesCommand(
	use, short string, source func(cmd *cobra.Command, root string) (migrate.Source, error),
) *cobra.Command {
	o := &importOptions{}
	cmd := cli.Command(use, short, 1, 1, nil)
	o.flags(cmd)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		root, err := filepath.Abs(args[0])
		if err != nil {
			return err
		}

		src, err := source(cmd, root)
		if err != nil {
			return err
		}
		defer src.Close()

		if err := c.readServerSecret(o); err != nil {
			return err
		}
		return c.runImport(cmd.Context(), cmd, src, o)
	}
	return cmd
}

func printImported(w io.Writer, r migrate.Imported) {
	verb := "imported"
	if r.DryRun {
		verb = "to import"
	}

	fmt.Fprintf(w, "FROM\tTO\t%s\tHERE ALREADY\n", strings.ToUpper(verb))
	for _, m := range r.Mailboxes {
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\n", printable.Escape(m.Source), printable.Escape(m.Mailbox),
			m.Messages, m.Already)
	}

	fmt.Fprintf(w, "%s\t%d messages, %s\n", verb, r.Messages, config.Size(r.Octets).Rounded())
	if r.Flags > 0 {
		fmt.Fprintf(w, "flags\t%d messages brought up to date\n", r.Flags)
	}
	if r.Expunged > 0 {
		fmt.Fprintf(w, "expunged\t%d messages\n", r.Expunged)
	}
	if r.Omitted.Files > 0 {
		fmt.Fprintf(w, "left out\t%d files that are not mail: %q\n", r.Omitted.Files,
			r.Omitted.Names)
	}

	if n := r.Omitted.Attachments; n > 0 {
		fmt.Fprintf(w, "missing\t%d attachments: download them in Apple Mail first\n", n)
	}
	if n := r.Omitted.Labels; n > 0 {
		fmt.Fprintf(w, "note\t%d messages have no known Gmail system label, so their labels are "+
			"folders; if that is wrong, set Gmail to English and export again\n", n)
	}

	printNotes(w, r.Notes)
	fmt.Fprintf(w, "Found %d: %d %s, %d already here, %d skipped.\n",
		r.Found, r.Messages, verb, r.Already, len(r.Skipped)+r.SkippedMore)

	for _, s := range r.Skipped {
		fmt.Fprintf(w, "skipped\t%s\n", printable.Escape(s))
	}

	if r.SkippedMore > 0 {
		fmt.Fprintf(w, "skipped\t%d more\n", r.SkippedMore)
	}
	if r.Mirror != nil {
		printMirrored(w, r)
	}
}

func printNotes(w io.Writer, notes []string) {
	for _, note := range notes {
		fmt.Fprintf(w, "note\t%s\n", printable.Escape(note))
	}
}

// runImport runs an import and prints its result.
func (c mailboxCommands) runImport(
	ctx context.Context, cmd *cobra.Command, src migrate.Source, o *importOptions,
) error {
	if o.To.Address == "" {
		return cli.UsageOf(cmd, fmt.Errorf("--account is missing"))
	}

	result, err := o.Run(ctx, c.Dir, src, cli.NewProgressBar(c.Err, o.quiet || c.JSON))
	return c.reportImport(result, err)
}

// reportImport prints the result of an import that may have ended with an error.
func (c mailboxCommands) reportImport(result migrate.Imported, err error) error {
	if err != nil && result.Found == 0 {
		return err
	}

	printErr := c.Print(result, func(w io.Writer) {
		if onlyAdded(result) {
			fmt.Fprintln(w, "This pass "+onlyAddedNotice+".")
		}
		printImported(w, result)
		if result.Mirror != nil {
			printCommands(w, result.Mirror.Commands)
		}
	})
	return cmp.Or(err, printErr, transfer.Incomplete(result))
}

// readServerSecret reads the password for --server, if that is given.
func (c mailboxCommands) readServerSecret(o *importOptions) (err error) {
	if o.To.Server == "" {
		return nil
	}
	if !o.stdin {
		return config.Usagef(
			"the password for --server is read from standard input: add --password-stdin")
	}

	o.To.Secret, err = c.ReadPasswordLine()
	return err
}

func (c mailboxCommands) importMaildirCommand() *cobra.Command {
	return c.importFilesCommand("maildir DIR",
		"Import a Maildir with its folders: Maildir++ (.Sent, .Work.2026) or nested "+
			"directories", func(cmd *cobra.Command, root string) (migrate.Source, error) {
			src, err := migrate.OpenMaildir(root)
			if err != nil {
				return nil, cli.UsageOf(cmd, err)
			}
			return src, nil
		})
}

func (c mailboxCommands) importMboxCommand() *cobra.Command {
	return c.importFilesCommand("mbox FILE-OR-DIR",
		"Import mbox, .eml, .emlx or MH files: a file, a directory or a ZIP file",
		func(cmd *cobra.Command, root string) (migrate.Source, error) {
			const maxUnpacked = 64 << 30 // bytes
			files := migrate.Mbox{Root: root, Largest: migrate.MaxMessage}
			available := transfer.Reserve(cmd.Context(), c.Dir).Room(os.TempDir())
			return files.Open(cmd.Context(), "", min(available, maxUnpacked))
		})
}
