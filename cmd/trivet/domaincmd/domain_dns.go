package domaincmd

import (
	"errors"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/health"
	"trivet/node/zone"
)

// domainRecords is the JSON output of `trivet domain dns`.
type domainRecords struct {
	Domain  string        `json:"domain"`
	Records []zone.Record `json:"records"`
}

func (c domainCommands) domainDNSCommand() *cobra.Command {
	cmd := cli.Command("dns DOMAIN", "Print the DNS records to publish for a domain", 1, 1, nil)
	asZone := cmd.Flags().Bool("zone", false, "as a zone file, which is the default")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *asZone && c.JSON {
			return cli.UsageOf(cmd, errors.New("--zone and --json cannot be combined"))
		}
		in, err := cli.DomainArgument(args[0])
		if err != nil {
			return err
		}
		var records []zone.Record
		if err := c.Ask(cmd.Context(), "domain.dns", in, &records); err != nil {
			return err
		}
		return c.Print(domainRecords{in.Name, records}, zone.File(in.Name, records))
	}
	return cmd
}

func (c domainCommands) domainCheckCommand() *cobra.Command {
	return cli.Command("check DOMAIN", "Check the DNS records of a domain", 1, 1, c.domainCheck)
}

func (c domainCommands) domainCheck(cmd *cobra.Command, args []string) error {
	in, err := cli.DomainArgument(args[0])
	if err != nil {
		return err
	}
	findings := []health.Result{}
	if err := c.Ask(cmd.Context(), "domain.check", in, &findings); err != nil {
		return err
	}
	return c.PrintFindings(findings)
}
