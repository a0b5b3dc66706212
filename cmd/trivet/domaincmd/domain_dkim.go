package domaincmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/zone"
)

func (c domainCommands) dkimCommand() *cobra.Command {
	dkim := cli.Group("dkim", "DKIM signing keys")
	dkim.AddCommand(
		cli.DeclaredAs[dkimDomain](c.Invocation, "dkim.list", "list DOMAIN",
			"List the keys of a domain, with their states", printKeys),
		c.dkimRotateCommand(),
		cli.DeclaredAs[dkimActivation](c.Invocation, "dkim.activate", "activate DOMAIN SELECTOR",
			"Sign with a key whose record is published, and retire the previous key", printActivated),
		cli.DeclaredAs[dkimRemoval](c.Invocation, "dkim.remove", "remove DOMAIN SELECTOR",
			"Remove a key that no longer signs", cli.PrintRemoved),
	)
	return dkim
}

type dkimDomain struct {
	Domain string `json:"domain"`
}

func printKeys(w io.Writer, keys []zone.DKIMKey) {
	for _, k := range keys {
		fmt.Fprintf(w, "%s\t%s\t%s\tsince %s\n", k.Selector, k.Algorithm, k.State,
			k.Changed.Format(time.DateOnly))
	}
}

func (c domainCommands) dkimRotateCommand() *cobra.Command {
	cmd := cli.Command("rotate DOMAIN",
		"Generate the next key of a domain, to be published and then activated", 1, 1, nil)
	ed := cmd.Flags().Bool("ed25519", false,
		"an Ed25519 key (RFC 8463) beside the RSA one, for receivers that know it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		domain, err := cli.DomainArgument(args[0])
		if err != nil {
			return err
		}
		in := zone.DKIMChange{Domain: domain.Name, Ed25519: *ed}
		var key zone.DKIMKey
		if err := c.Ask(cmd.Context(), "dkim.rotate", in, &key); err != nil {
			return err
		}
		var status zone.PublishStatus
		if c.Ask(cmd.Context(), "domain.publish.status", control.Named{Name: key.Domain},
			&status) == nil && status.State == zone.PublishOn {
			return c.Print(key, cli.Line("%s is being published, and signs five minutes after all "+
				"name servers have it", key.Selector))
		}
		return c.Print(key, func(w io.Writer) {
			fmt.Fprintf(w, "publish this record:\n\n%s. %d IN TXT %s\n\n", key.Name, zone.RecordTTL,
				zone.QuotedText(key.Record))
			fmt.Fprintf(w, "once it is published: trivet domain dkim activate %s %s%s\n", key.Domain,
				key.Selector, c.Dir.Flag())
		})
	}
	return cmd
}

type dkimActivation struct {
	Domain   string `json:"domain"`
	Selector string `json:"selector" cli:"lower"`
	Force    bool   `json:"force" help:"even if the DNS does not have its record"`
}

func printActivated(w io.Writer, key zone.DKIMKey) {
	fmt.Fprintf(w, "mail of %s is signed with %s\n", key.Domain, key.Selector)
}

type dkimRemoval struct {
	Domain   string `json:"domain"`
	Selector string `json:"selector" cli:"lower"`
	Force    bool   `json:"force" help:"even if mail that it signed may still be on its way"`
}
