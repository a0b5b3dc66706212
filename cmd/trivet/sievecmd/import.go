package sievecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	sieveadmin "trivet/internal/mail/sieve/part"
	"trivet/internal/mail/sieve/scripts"
	"trivet/node/control"
)

// importer holds the flags and the state of `trivet sieve import`.
type importer struct {
	from    sieveadmin.Dovecot
	replace bool
	node    *control.Client
	owner   sieveadmin.Owner
	set     *sieveadmin.Set
	result  importResult
}

type importResult struct {
	Imported []string `json:"imported"`
	Already  []string `json:"already"`
	Skipped  []string `json:"skipped"`
	Active   string   `json:"active"`
	DryRun   bool     `json:"dry_run"`
}

func importCommand(c *cli.Invocation) *cobra.Command {
	var im importer
	var accounts string
	cmd := cli.Command("import [ADDRESS] DIR",
		"Import a user's scripts from Dovecot's home or sieve directory", 1, 2, nil)
	flags := cmd.Flags()
	flags.StringVar(&accounts, "accounts", "", "`file` with the accounts in place of ADDRESS, as for 'import imap'; DIR then has %u, %n or %d")
	flags.StringVar(&im.from.Active, "active", "",
		"`file` of the active script or its link; default: .dovecot.sieve")
	flags.StringVar(&im.from.Global, "global", "", "`directory` of the scripts for include :global")
	flags.StringArrayVar(&im.from.Skip, "skip", nil, "leave out the script of this `name`; may be repeated")
	flags.StringVar(&im.from.Charset, "charset", "", "for scripts that are not UTF-8: such as windows-1252")
	flags.BoolVar(&im.replace, "replace", false, "replace differing scripts, and which one is active")
	flags.BoolVar(&im.result.DryRun, "dry-run", false, "only check the scripts")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		im.node = control.NewClient(c.Dir)
		switch {
		case (accounts == "") != (len(args) == 2):
			return cli.UsageOf(cmd, errors.New("give ADDRESS and DIR, or --accounts and DIR"))
		case accounts != "":
			return im.importAll(cmd.Context(), c, accounts, args[0])
		}

		if err := im.run(cmd.Context(), args[0], args[1]); err != nil {
			return err
		}
		return c.Print(im.result, im.result.text)
	}
	return cmd
}

// run imports the scripts of one account.
func (im *importer) run(ctx context.Context, address, dir string) (err error) {
	if im.owner.Address, err = cli.AddressArgument(address); err != nil {
		return err
	}

	im.from.Dir = dir
	if err := im.plan(ctx); err != nil {
		return fmt.Errorf("nothing was imported: %w", err)
	}
	if im.result.DryRun {
		return nil
	}

	if err := im.store(ctx); err != nil {
		return fmt.Errorf("the import is incomplete and can be repeated: %w", err)
	}
	return nil
}

func (im *importer) named(name string) sieveadmin.Named {
	return sieveadmin.Named{Owner: im.owner, Name: name}
}

// plan reads the scripts, compares them with the account's, and fills in the result.
func (im *importer) plan(ctx context.Context) (err error) {
	if im.set, err = im.from.Read(); err != nil {
		return err
	}
	stored, err := sieveadmin.List.Ask(ctx, im.node, im.owner)
	if err != nil {
		return err
	}
	for _, s := range stored {
		if err := im.compare(ctx, s); err != nil {
			return err
		}
	}
	im.result.Active, im.result.Skipped = im.set.Active, im.set.Skipped
	im.result.Imported = slices.DeleteFunc(im.set.Names(), func(name string) bool {
		return slices.Contains(im.result.Already, name)
	})
	return im.checkQuota(stored)
}

// compare notes a stored script that is equal to the imported one, and refuses one that is in the
// way.
func (im *importer) compare(ctx context.Context, s scripts.Script) error {
	if s.Active && im.set.Active != "" && im.set.Active != s.Name && !im.replace {
		return fmt.Errorf("the account's script %q is active; --replace activates %q instead",
			s.Name, im.set.Active)
	}
	source, imported := im.set.Sources[s.Name]
	if !imported {
		return nil
	}
	switch stored, err := sieveadmin.Get.Ask(ctx, im.node, im.named(s.Name)); {
	case err != nil:
		return err
	case string(textfile.Unmark([]byte(stored.Source))) == source:
		im.result.Already = append(im.result.Already, s.Name)
	case !im.replace:
		return fmt.Errorf("the account has a different script %q; --replace overwrites it", s.Name)
	}
	return nil
}

func (im *importer) checkQuota(stored []scripts.Script) error {
	count, size := len(im.set.Sources), 0
	for _, source := range im.set.Sources {
		size += len(source)
	}
	for _, s := range stored {
		if _, replaced := im.set.Sources[s.Name]; !replaced {
			count, size = count+1, size+int(s.Size)
		}
	}
	if count > scripts.MaxScripts || size > scripts.MaxTotalBytes {
		return fmt.Errorf("the account would have %d scripts of %d bytes, and may have %d of %d; "+
			"leave some out with --skip", count, size, scripts.MaxScripts, scripts.MaxTotalBytes)
	}
	return nil
}

// store stores the active script last, so that it never runs without those that it includes.
func (im *importer) store(ctx context.Context) error {
	names := slices.DeleteFunc(slices.Clone(im.result.Imported),
		func(name string) bool { return name == im.set.Active })
	if im.set.Active != "" {
		names = append(names, im.set.Active)
	}
	for _, name := range names {
		upload := sieveadmin.Upload{Named: im.named(name), Source: []byte(im.set.Sources[name]),
			Activate: name == im.set.Active}
		if _, err := sieveadmin.Put.Ask(ctx, im.node, upload); err != nil {
			return fmt.Errorf("script %q: %w", name, err)
		}
	}
	return nil
}

func (r importResult) text(w io.Writer) {
	cli.PrintBalance(w, len(r.Imported), len(r.Already), len(r.Skipped))
	if r.Active == "" {
		fmt.Fprintln(w, "No active link was found, so no imported script runs; name its file with --active, or use 'trivet sieve activate'.")
	} else {
		fmt.Fprintf(w, "The active script is %q.\n", r.Active)
	}
	if r.DryRun {
		fmt.Fprintln(w, "This was a dry run: nothing was changed.")
	}
}
