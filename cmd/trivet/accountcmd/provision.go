package accountcmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/node/provision"
	"trivet/storage"
)

func printProvisioned(w io.Writer, p manage.Provisioned) {
	for _, c := range p.Changes {
		fmt.Fprintf(w, "%s\t%s\t%s", c.Action, c.Address, strings.Join(c.Fields, ", "))
		if c.Password != "" {
			fmt.Fprintf(w, "\tpassword (shown only now): %s", c.Password)
		}
		if c.Invitation != nil && c.Invitation.Link != "" {
			fmt.Fprintf(w, "\tlink (shown only now): %s", c.Invitation.Link)
		}
		fmt.Fprintln(w)
		for _, credential := range c.Ended {
			fmt.Fprintf(w, "end\t%s\t%s\n", c.Address, credential)
		}
	}
	verb := "changed"
	if p.DryRun {
		verb = "would change"
	}
	fmt.Fprintf(w, "%d %s, %d unchanged\n", len(p.Changes), verb, p.Unchanged)
}

type accountImport struct {
	manage.ImportRequest
	Invite bool `json:"invite" help:"give new accounts a link in place of a password, and mail it to the column invite_to"`

	Hashes   bool `json:"hashes" help:"keep the old passwords: read hashes in a table, or a passwd file of Dovecot"`
	UserList bool `json:"user_list" help:"take the further addresses and the blocks in a list of Google, Microsoft or a hosting panel, and ignore masked passwords"`
}

// importCommand returns `account import`, which prints its totals and fails if it skipped a row.
func importCommand(c *cli.Invocation) *cobra.Command {
	spec := control.Spec[accountImport, manage.Provisioned](manage.ImportAccounts)
	cmd := cli.DeclaredWithCheck(c, spec, func(w io.Writer, p manage.Provisioned) {
		printProvisioned(w, p)
		cli.PrintBalance(w, len(p.Changes), p.Unchanged, p.Skipped)
		for _, problem := range p.Problems {
			fmt.Fprintln(w, problem)
		}
		for _, warning := range p.Warnings {
			fmt.Fprintln(w, "warning:", warning)
		}
		if p.HeaderLine > 1 {
			fmt.Fprintf(w, "The lines above the header in line %d were not read.\n", p.HeaderLine)
		}
		if len(p.Ignored) > 0 {
			fmt.Fprintf(w, "These columns were not read: %s\n", strings.Join(p.Ignored, ", "))
		}
		if p.DryRun {
			fmt.Fprintln(w, "This was a dry run: nothing was changed.")
		}
	}, importProblems)

	// A tag would send these defaults, and with them a node of 0.7.0 refuses a file without hashes.
	for _, name := range []string{"hashes", "user-list"} {
		cmd.Flag(name).DefValue = "true"
	}
	return cmd
}

func importProblems(p manage.Provisioned) (err error) {
	if p.Skipped > 0 {
		err = fmt.Errorf("%d invalid rows were skipped", p.Skipped)
	} else if len(p.Problems) > 0 {
		err = fmt.Errorf("%d further addresses were not created", len(p.Problems))
	}
	for _, c := range p.Changes {
		if problem := invitationProblem(c.Invitation); problem != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", c.Address, problem))
		}
	}
	return err
}

func printRenamed(w io.Writer, r manage.Rename) {
	fmt.Fprintf(w, "%s is now %s; the old address works until 'trivet alias remove %[1]s'\n",
		r.Name, r.To)
}

func apiCommand(c *cli.Invocation) *cobra.Command {
	token := cli.Group("token", "API tokens for provisioning")
	token.AddCommand(
		cli.Declared(c, provision.AddToken, func(w io.Writer, t provision.Issued) {
			fmt.Fprintf(w, "token (shown only now): %s\n", t.Secret)
		}),
		cli.Declared(c, provision.ListTokens, printTokens),
		cli.Declared(c, provision.RemoveToken, cli.PrintRemoved),
	)
	api := cli.Group("api", "The HTTP API for provisioning")
	api.AddCommand(token, cli.Command("describe", "Print the API's OpenAPI document", 0, 0,
		func(*cobra.Command, []string) error {
			encoder := json.NewEncoder(c.Out)
			encoder.SetIndent("", "  ")
			return encoder.Encode(provision.OpenAPI())
		}))
	return api
}

func printTokens(w io.Writer, tokens []storage.APIToken) {
	fmt.Fprintln(w, "NAME\tROLES\tDOMAIN\tEXPIRES")
	for _, t := range tokens {
		expires := "never"
		if !t.Expires.IsZero() {
			expires = t.Expires.Local().Format(time.DateOnly)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", t.Name, strings.Join(t.Roles, ", "),
			cmp.Or(t.Domain, "all"), expires)
	}
}
