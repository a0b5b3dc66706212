package accountcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/printable"
	"trivet/node/manage"
	"trivet/storage"
)

// addressCommands are the commands for aliases, groups, forwards and automatic replies.
type addressCommands struct{ *cli.Invocation }

func (c addressCommands) aliasCommand() *cobra.Command {
	alias := cli.Group("alias", "Aliases: further addresses for local or remote recipients")
	alias.AddCommand(
		c.aliasAddCommand(),
		cli.Declared(c.Invocation, manage.SetAlias, printAlias),
		cli.Declared(c.Invocation, manage.ListAliases, func(w io.Writer, all []storage.Alias) {
			for _, a := range all {
				fmt.Fprintf(w, "%s\t%s\n", a.Address, strings.Join(a.Targets, ", "))
			}
		}),
		cli.Declared(c.Invocation, manage.RemoveAlias, cli.PrintRemoved),
		cli.DeclaredWithCheck(c.Invocation, manage.ImportAliases, printAliasImport, aliasImportProblems),
	)
	return alias
}

func (c addressCommands) aliasAddCommand() *cobra.Command {
	cmd := cli.Declared(c.Invocation, manage.AddAlias, printAlias)
	add := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := add(cmd, args)
		if storage.KindOf(err) == storage.KindExists {
			return fmt.Errorf("%w; 'trivet alias set' replaces the targets of an alias", err)
		}
		return err
	}
	return cmd
}

func printAlias(w io.Writer, a storage.Alias) {
	fmt.Fprintf(w, "mail for %s goes to %s\n", a.Address, strings.Join(a.Targets, ", "))
}

func printAliasImport(w io.Writer, r manage.AliasesImported) {
	for _, c := range r.Changes {
		fmt.Fprintf(w, "%s\t%s\t%s\n", c.Kind, c.Name, strings.Join(c.Targets, ", "))
	}

	cli.PrintBalance(w, len(r.Changes), r.Unchanged, len(r.Problems)-r.Incomplete)
	for _, problem := range r.Problems {
		fmt.Fprintln(w, printable.Escape(problem))
	}
	if r.DryRun {
		fmt.Fprintln(w, "This was a dry run: nothing was changed.")
	}
}

func aliasImportProblems(r manage.AliasesImported) error {
	switch {
	case r.Incomplete > 0:
		return fmt.Errorf("%d lines cannot be imported, or only in part", len(r.Problems))
	case len(r.Problems) > 0:
		return fmt.Errorf("%d lines cannot be imported", len(r.Problems))
	}
	return nil
}
