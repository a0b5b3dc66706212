package flowcmd

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/reports"
	"trivet/storage"
)

func (c flowCommands) reportCommand() *cobra.Command {
	dmarc := cli.Group("dmarc", "DMARC aggregate reports on the hosted domains")
	dmarc.AddCommand(
		c.reportListCommand(),
		cli.Command("show ID", "Show the sources in a report", 1, 1, c.reportShow),
	)
	cmd := cli.Group("report", "Reports received from others, on DMARC and TLS")
	cmd.AddCommand(dmarc, c.tlsReportCommand())
	return cmd
}

func (c flowCommands) reportListCommand() *cobra.Command {
	cmd := cli.Command("list", "List the reports, the latest first", 0, 0, nil)
	var in reports.Query
	cmd.Flags().StringVar(&in.Domain, "domain", "", "on this domain only")
	cmd.Flags().IntVar(&in.Limit, "limit", 100, "number of reports, at most 1000")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		reports := []storage.DMARCReport{}
		if err := c.Ask(cmd.Context(), "report.list", in, &reports); err != nil {
			return err
		}
		return c.Print(reports, func(w io.Writer) {
			for _, r := range reports {
				fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d messages\t%d failed\n", r.ID, day(r.Begin),
					r.Domain, r.Organization, r.Messages, r.Failed)
			}
		})
	}
	return cmd
}

func day(seconds int64) string { return time.Unix(seconds, 0).UTC().Format(time.DateOnly) }

func (c flowCommands) reportShow(cmd *cobra.Command, args []string) error {
	id, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil {
		return cli.UsageOf(cmd, fmt.Errorf("invalid report ID %q", args[0]))
	}
	rows := []storage.DMARCReportRow{}
	if err := c.Ask(cmd.Context(), "report.show", reports.Query{ID: id}, &rows); err != nil {
		return err
	}
	return c.Print(rows, func(w io.Writer) {
		for _, r := range rows {
			fmt.Fprintf(w, "%d\t%s\t%s\tdkim=%s\tspf=%s\t%s\n", r.Count, r.Source, r.HeaderFrom,
				r.DKIM, r.SPF, r.Disposition)
		}
	})
}

func (c flowCommands) tlsReportCommand() *cobra.Command {
	cmd := cli.Group("tls", "TLS reports (TLS-RPT) on the hosted domains")
	list := cli.Command("list", "List the reports, the latest first", 0, 0, nil)
	var in reports.Query
	list.Flags().StringVar(&in.Domain, "domain", "", "on this domain only")
	list.Flags().IntVar(&in.Limit, "limit", 100, "number of reports, at most 1000")
	list.RunE = func(cmd *cobra.Command, _ []string) error { return c.tlsReportList(cmd, in) }
	cmd.AddCommand(list,
		cli.Command("show ID", "Show the failures in a report", 1, 1, c.tlsReportShow))
	return cmd
}

func (c flowCommands) tlsReportList(cmd *cobra.Command, in reports.Query) error {
	reports := []storage.TLSReport{}
	if err := c.Ask(cmd.Context(), "report.tls.list", in, &reports); err != nil {
		return err
	}
	return c.Print(reports, func(w io.Writer) {
		for _, r := range reports {
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d sessions\t%d failed\n", r.ID, day(r.Begin), r.Domain,
				r.Organization, r.Good+r.Bad, r.Bad)
		}
	})
}

func (c flowCommands) tlsReportShow(cmd *cobra.Command, args []string) error {
	id, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil {
		return cli.UsageOf(cmd, fmt.Errorf("invalid report ID %q", args[0]))
	}
	policies := []storage.TLSReportPolicy{}
	if err := c.Ask(cmd.Context(), "report.tls.show", reports.Query{ID: id},
		&policies); err != nil {
		return err
	}
	return c.Print(policies, func(w io.Writer) {
		for _, p := range policies {
			fmt.Fprintf(w, "%s\t%s\t%d succeeded\t%d failed\n", p.Type, p.Domain, p.Good, p.Bad)
			for _, f := range p.Failures {
				fmt.Fprintf(w, "  %d\t%s\t%s\t%s\tfrom %s\t%s\n", f.Count, f.Result, f.Host,
					f.Address, f.Sender, f.Reason)
			}
		}
	})
}
