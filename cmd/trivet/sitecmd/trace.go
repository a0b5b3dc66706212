package sitecmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/app/monitor"
	"trivet/cmd/trivet/cli"
	"trivet/node/apps"
	"trivet/node/config"
	"trivet/storage"
)

const listedTraces = 20

func (c siteCommands) traceCommand() *cobra.Command {
	cmd := cli.Command("trace NAME [ID]",
		"Show an application's usage, errors and last requests, or the steps of one", 1, 2, nil)
	var in apps.Target
	cmd.Flags().StringVar(&in.Environment, "on", storage.Production, "the `ENVIRONMENT`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		var r apps.Report
		if err := c.Ask(cmd.Context(), "site.app.report", in, &r); err != nil {
			return err
		}
		c.warnOfSilent(r.Silent)
		if len(args) == 1 {
			return c.Print(r, func(w io.Writer) { writeReport(w, r.Report) })
		}
		trace, kept := r.Trace(args[1])
		if !kept {
			return fmt.Errorf("%s has no recent trace %q; see 'trivet site log %s'",
				in.Environment, args[1], in.Name)
		}
		return c.Print(trace, func(w io.Writer) { writeTrace(w, trace) })
	}
	return cmd
}

func writeReport(w io.Writer, r monitor.Report) {
	u := r.Usage
	fmt.Fprintf(w, "events\t%d, with errors: %d\n", u.Events, u.Failures)
	fmt.Fprintf(w, "processor time\t%s on average, %s at most\n",
		monitor.Millis(u.MeanCPU()), monitor.Millis(u.PeakCPU))
	fmt.Fprintf(w, "wall time\t%s on average\n", monitor.Millis(u.MeanDuration()))
	fmt.Fprintf(w, "memory\t%s at most\n\n", config.Size(u.PeakMemory).Rounded())
	for _, g := range r.Errors {
		fmt.Fprintf(w, "%d× since %s, last in %s:\n%s\n\n",
			g.Count, localTime(g.First), g.Last.ID, g.Last.Error)
	}
	for _, t := range r.Traces[:min(len(r.Traces), listedTraces)] {
		writeSummary(w, t)
	}
}

func writeSummary(w io.Writer, t monitor.Trace) {
	if t.Status != 0 {
		t.Name += fmt.Sprint(" ", t.Status)
	}
	fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", t.ID, localTime(t.Start), monitor.Millis(t.Duration), t.Name)
}

func writeTrace(w io.Writer, t monitor.Trace) {
	writeSummary(w, t)
	fmt.Fprintf(w, "deployment %d, %s of processor time\n\n", t.Deployment, monitor.Millis(t.CPU))
	for _, s := range t.Spans {
		fmt.Fprintf(w, "+%s\t%s\t%s\t%s\n", monitor.Millis(s.Offset), monitor.Millis(s.Duration),
			s.Kind, strings.Join(strings.Fields(s.Text+" "+s.Error), " "))
	}
	if t.Error != "" {
		fmt.Fprintln(w, t.Error)
	}
}
