package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/cmd/trivet/internal/accountlist"
	"trivet/imap/migrate"
	"trivet/internal/auth/remoteauth"
	"trivet/internal/base/printable"
	"trivet/node/transfer"
)

// imapImport is `trivet import imap`.
type imapImport struct {
	mailboxCommands
	importOptions
	oauthFile, tokenCommand, accountsFile string

	mirror        bool
	mirrorOptions migrate.MirrorOptions

	source   migrate.IMAP // not opened: each account gets a copy
	password string
	client   remoteauth.Client // for --oauth
}

func (c mailboxCommands) importIMAPCommand() *cobra.Command {
	im := &imapImport{mailboxCommands: c, source: migrate.IMAP{
		Most: migrate.MaxMailbox, Dial: (&net.Dialer{Timeout: time.Minute}).DialContext}}
	cmd := cli.Command("imap SERVER", "Import from an IMAP server, imaps://HOST[:PORT]; "+
		"run it again to import newer mail", 1, 1, nil)
	cmd.RunE = im.run
	im.flags(cmd)
	flags := cmd.Flags()
	flags.StringVar(&im.source.User, "user", "", "user name at the source; empty: the account's address")
	flags.StringVar(&im.source.Pin, "pin", "",
		"SHA-256 `fingerprint` of the source's certificate, which may then be self-signed")
	flags.StringVar(&im.oauthFile, "oauth", "", "`file` with OAuth credentials for the source, in JSON")
	flags.StringVar(&im.tokenCommand, "token-command", "",
		"shell `command` that prints an OAuth access token for $TRIVET_IMPORT_USER; run at each login")
	flags.StringVar(&im.accountsFile, "accounts", "",
		"`file` with several accounts to import; each line is ADDRESS [USER]")
	flags.BoolVar(&im.mirror, "mirror", false, "into an unused account: keep names, UIDs and subscriptions, "+
		"and follow moves, flags and deletions until the mail is changed here")
	flags.BoolVar(&im.mirrorOptions.Force, "force", false, "with --mirror: follow the source also where it was emptied or renumbered")
	flags.BoolVar(&im.mirrorOptions.Follow, "follow", false, "with --mirror, after the mail was changed here: "+
		"make the source's messages as they are there, and keep those that arrived here")
	flags.StringArrayVar(&im.mirrorOptions.Shared, "shared", nil,
		"with --mirror: take this public or shared `folder` in place of the user's own; may be repeated")
	return cmd
}

func (im *imapImport) run(cmd *cobra.Command, args []string) (err error) {
	ctx := cmd.Context()
	im.source.Server, err = migrate.ParseServer(args[0])
	if err = cmp.Or(err, im.checkFlags()); err != nil {
		return cli.UsageOf(cmd, err)
	}
	if im.mirror {
		im.Mirror = &im.mirrorOptions
	}
	if im.accountsFile != "" {
		return im.importAll(ctx)
	}
	if err := im.readCredentials(ctx); err != nil {
		return err
	}

	if err := im.readServerSecret(&im.importOptions); err != nil {
		return err
	}

	src, err := im.open(ctx, cmp.Or(im.source.User, im.To.Address))
	if err != nil {
		return err
	}
	defer src.Close()

	result, err := im.Run(ctx, im.Dir, src, cli.NewProgressBar(im.Err, im.quiet || im.JSON))
	im.addShareCommands([]*listedImport{{Account: im.To.Address, User: src.User, Imported: result}})
	return im.reportImport(result, err)
}

func (im *imapImport) checkFlags() error {
	switch {
	case im.oauthFile != "" && im.tokenCommand != "":
		return errors.New("give either --oauth or --token-command")
	case im.oauthFile == "" && im.tokenCommand == "" && !im.stdin:
		return errors.New("the password of the source is read from standard input: " +
			"add --password-stdin, or use --oauth")
	case im.accountsFile == "" && im.To.Address == "":
		return errors.New("--account is missing")
	case im.accountsFile != "" && cmp.Or(im.To.Address, im.source.User, im.To.Server, im.Journal) != "":
		return errors.New("--accounts cannot be combined with --account, --user, --server or --journal")
	case im.mirror && cmp.Or(im.Into, im.To.Server, im.Journal) != "":
		return errors.New("--mirror cannot be combined with --into, --server or --journal")
	case !im.mirror && (im.mirrorOptions.Force || im.mirrorOptions.Shared != nil):
		return errors.New("--force and --shared need --mirror")
	case im.mirror && im.Again:
		return errors.New("--again is not for a mirror; --follow brings back what was deleted here")
	case !im.mirror && im.mirrorOptions.Follow:
		return errors.New("--follow needs --mirror")
	case im.accountsFile != "" && im.mirrorOptions.Shared != nil:
		return errors.New("shared folders are imported once: give --account and --user in place of --accounts")
	}

	_, err := remoteauth.ParsePin(im.source.Pin)
	return err
}

// readCredentials sets the password or the origin of tokens.
func (im *imapImport) readCredentials(ctx context.Context) (err error) {
	switch {
	case im.tokenCommand != "":
		im.source.Token = im.runTokenCommand
	case im.oauthFile != "":
		im.source.Token = im.client.Token
		err = im.signIn(ctx, &im.client)
	default:
		im.password, err = im.ReadPasswordLine()
	}
	return err
}

// signIn gives the client its credentials, and has the user log in if those need that.
func (im *imapImport) signIn(ctx context.Context, client *remoteauth.Client) (err error) {
	client.Credentials, err = remoteauth.ReadFile(im.oauthFile)
	if err != nil {
		return err
	}
	return client.SignInAtTerminal(ctx, im.Err)
}

// runTokenCommand returns the access token that --token-command prints. If root imports, the command
// runs as the owner of the data directory.
func (im *imapImport) runTokenCommand(ctx context.Context, user string) (string, error) {
	command := exec.CommandContext(ctx, "sh", "-c", im.tokenCommand)
	command.Env = append(os.Environ(), "TRIVET_IMPORT_USER="+user)
	command.Stderr = im.Err

	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("--token-command: %w", err)
	}

	words := strings.Fields(string(out))
	if len(words) != 1 {
		return "", errors.New("--token-command must print the access token and nothing else")
	}
	return words[0], nil
}

// open logs in to the source server as user, on a new connection.
func (im *imapImport) open(ctx context.Context, user string) (*migrate.IMAP, error) {
	src := im.source
	src.User = user
	err := src.Open(ctx, im.password)
	src.Unfiltered = im.client.Unfiltered()
	return &src, remoteauth.SuggestPin(err)
}

// listedImport is a line of --accounts, and its result.
type listedImport struct {
	Account string `json:"account"`
	User    string `json:"user"`
	Error   string `json:"error,omitempty"`
	migrate.Imported
}

// importAll imports the listed accounts. A failure does not stop the others.
func (im *imapImport) importAll(ctx context.Context) error {
	accounts, err := accountlist.Read(im.accountsFile)
	if err != nil {
		return err
	}

	list := make([]*listedImport, len(accounts))
	for i, a := range accounts {
		list[i] = &listedImport{Account: a.Account, User: a.User}
	}
	if err := im.readCredentials(ctx); err != nil {
		return err
	}

	im.importEach(ctx, list)
	im.addShareCommands(list)

	var failed []string
	for _, entry := range list {
		if entry.Error != "" {
			failed = append(failed, entry.Account)
		}
	}

	err = im.Print(list, func(w io.Writer) { printListed(w, list) })
	if len(failed) > 0 {
		err = fmt.Errorf("%d of %d accounts are incomplete: %s; run the same command again to resume",
			len(failed), len(list), strings.Join(failed, ", "))
	}
	return err
}

// importEach fills in the results. Mirrors run side by side, unless tokens have to be fetched.
func (im *imapImport) importEach(ctx context.Context, list []*listedImport) {
	atOnce := 1
	if im.mirror && im.source.Token == nil {
		atOnce = mirrorsAtOnce
	}

	quiet := im.quiet || im.JSON
	turns := make(chan struct{}, atOnce)
	var running sync.WaitGroup
	for i, entry := range list {
		turns <- struct{}{}
		if !quiet && ctx.Err() == nil {
			fmt.Fprintf(im.Err, "%s (%d of %d)\n", entry.Account, i+1, len(list))
		}

		running.Go(func() {
			defer func() { <-turns }()
			if err := im.importListed(ctx, entry, cli.NewProgressBar(im.Err, quiet || atOnce > 1)); err != nil {
				entry.Error = err.Error()
			}
		})
	}
	running.Wait()
}

func (im *imapImport) importListed(ctx context.Context, entry *listedImport, progress migrate.Progress) error {
	src, err := im.open(ctx, entry.User)
	if err != nil {
		return err
	}
	defer src.Close()

	one := im.MailImport
	one.To.Address = entry.Account
	entry.Imported, err = one.Run(ctx, im.Dir, src, progress)
	return cmp.Or(err, transfer.Incomplete(entry.Imported))
}

func printListed(w io.Writer, list []*listedImport) {
	var commands []string
	for _, entry := range list {
		if entry.Mirror != nil {
			commands = append(commands, entry.Mirror.Commands...)
		}

		outcome := cmp.Or(entry.Error, "complete")
		if onlyAdded(entry.Imported) {
			outcome += "; " + onlyAddedNotice
		}

		fmt.Fprintf(w, "%s: %s\n", entry.Account, printable.Escape(outcome))
		if entry.Error == "" || entry.Found > 0 {
			printImported(w, entry.Imported)
		}
		fmt.Fprintln(w)
	}
	printCommands(w, commands)
}
