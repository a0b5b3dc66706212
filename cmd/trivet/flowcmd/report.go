package flowcmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/storage"
)

func (c flowCommands) reportCommand() *cobra.Command {
	dmarc := cli.Group("dmarc", "DMARC aggregate reports on the hosted domains")
	dmarc.AddCommand(
		cli.DeclaredAs[reportFilter](c.Invocation, "report.list", "list",
			"List the reports, the latest first", printDMARCReports),
		cli.DeclaredAs[reportID](c.Invocation, "report.show", "show ID",
			"Show the sources in a report", printDMARCReport),
	)
	cmd := cli.Group("report", "Reports received from others, on DMARC and TLS")
	cmd.AddCommand(dmarc, c.tlsReportCommand())
	return cmd
}

type reportFilter struct {
	Domain string `json:"domain" help:"on this domain only"`
	Limit  int    `json:"limit" default:"100" help:"number of reports, at most 1000"`
}

type reportID struct {
	ID int64 `json:"id"`
}

func printDMARCReports(w io.Writer, reports []storage.DMARCReport) {
	for _, r := range reports {
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d messages\t%d failed\n", r.ID, day(r.Begin),
			r.Domain, r.Organization, r.Messages, r.Failed)
	}
}

func day(seconds int64) string { return time.Unix(seconds, 0).UTC().Format(time.DateOnly) }

func printDMARCReport(w io.Writer, rows []storage.DMARCReportRow) {
	for _, r := range rows {
		fmt.Fprintf(w, "%d\t%s\t%s\tdkim=%s\tspf=%s\t%s\n", r.Count, r.Source, r.HeaderFrom,
			r.DKIM, r.SPF, r.Disposition)
	}
}

func (c flowCommands) tlsReportCommand() *cobra.Command {
	cmd := cli.Group("tls", "TLS reports (TLS-RPT) on the hosted domains")
	cmd.AddCommand(
		cli.DeclaredAs[reportFilter](c.Invocation, "report.tls.list", "list",
			"List the reports, the latest first", printTLSReports),
		cli.DeclaredAs[reportID](c.Invocation, "report.tls.show", "show ID",
			"Show the failures in a report", printTLSReport))
	return cmd
}

func printTLSReports(w io.Writer, reports []storage.TLSReport) {
	for _, r := range reports {
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d sessions\t%d failed\n", r.ID, day(r.Begin), r.Domain,
			r.Organization, r.Good+r.Bad, r.Bad)
	}
}

func printTLSReport(w io.Writer, policies []storage.TLSReportPolicy) {
	for _, p := range policies {
		fmt.Fprintf(w, "%s\t%s\t%d succeeded\t%d failed\n", p.Type, p.Domain, p.Good, p.Bad)
		for _, f := range p.Failures {
			fmt.Fprintf(w, "  %d\t%s\t%s\t%s\tfrom %s\t%s\n", f.Count, f.Result, f.Host,
				f.Address, f.Sender, f.Reason)
		}
	}
}
