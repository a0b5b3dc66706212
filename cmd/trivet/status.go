package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/backups"
	"trivet/node/certs"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/doctor"
	"trivet/node/health"
	"trivet/storage"
)

// overview is the result of `trivet status`. A part that cannot be read is nil, and is a problem.
type overview struct {
	Cluster      cluster.Status       `json:"cluster"`
	Queue        *storage.QueueTotals `json:"queue"`
	Backups      *backups.Status      `json:"backups"`
	Certificates []certs.Entry        `json:"certificates"` // the first to expire is first
	Problems     []health.Result      `json:"problems"`     // failures are first

	checked bool // the node has run doctor's checks
}

// These limits keep the text on one screen.
const (
	shownCertificates = 3
	shownProblems     = 8
)

func (c nodeCommands) statusCommand() *cobra.Command {
	return cli.Command("status", "Show nodes, queue, backups, certificates and problems", 0, 0,
		func(cmd *cobra.Command, _ []string) error {
			var o overview
			if err := c.Ask(cmd.Context(), "status", control.Nothing{}, &o.Cluster); err != nil {
				return c.explainStopped(err)
			}
			o.read(cmd.Context(), c.Invocation)
			return c.Print(o, o.print)
		})
}

// read asks the node for everything but o.Cluster. Each cause of a failed request is added to o.Problems.
func (o *overview) read(ctx context.Context, c *cli.Invocation) {
	ask := func(what, operation string, in, out any) (answered bool) {
		err := c.Ask(ctx, operation, in, out)
		isKnown := func(p health.Result) bool { return p.Found == err.Error() }
		if err != nil && !slices.ContainsFunc(o.Problems, isKnown) {
			o.Problems = append(o.Problems, health.Result{Status: health.Fail, Check: what, Found: err.Error()})
		}
		return err == nil
	}
	var queue struct{ Totals *storage.QueueTotals }
	var findings []health.Result
	ask("queue", "queue.list", map[string]int{"limit": 1}, &queue)
	ask("backups", "backup.status", control.Nothing{}, &o.Backups)
	ask("certificates", "certificate.list", map[string]bool{"issued": true}, &o.Certificates)
	o.checked = ask("checks", "doctor", doctor.Options{Offline: true, NTP: timeServer}, &findings)

	o.Queue = queue.Totals
	slices.SortStableFunc(o.Certificates, func(a, b certs.Entry) int { return a.NotAfter.Compare(b.NotAfter) })
	for _, status := range []health.Status{health.Fail, health.Warn} {
		for _, f := range findings {
			if f.Status == status {
				o.Problems = append(o.Problems, f)
			}
		}
	}
}

func (o *overview) print(w io.Writer) {
	part := func(title string, lines []string) {
		if len(lines) == 0 {
			lines = []string{"unknown"}
		}
		fmt.Fprintf(w, "%s\t%s\n", title, strings.Join(lines, "\n\t"))
	}

	part("nodes", o.nodeLines())
	part("queue", o.queueLines())
	part("backups", o.backupLines())
	part("certificates", o.certificateLines())
	part("problems", o.problemLines())
}

func (o *overview) nodeLines() (lines []string) {
	for _, n := range o.Cluster.Nodes {
		line := n.ID + ": " + stateText(n)
		if n.Ready {
			line += fmt.Sprintf(", %s, %s free", roleText(n), config.Size(n.FreeBytes).Rounded())
		}
		if n.Host != "" {
			line += " (" + n.Host + ")"
		}
		lines = append(lines, line)
	}

	if q := o.Cluster.Quorum; q.Voters > 1 {
		lines = append(lines, fmt.Sprintf("%d of %d voting nodes are healthy; %d more may fail",
			q.Healthy, q.Voters, q.FailureTolerance))
	}
	return lines
}

func (o *overview) queueLines() []string {
	q := o.Queue
	switch {
	case q == nil:
		return nil
	case q.Due+q.Leased+q.Held == 0:
		return []string{"empty"}
	}

	return []string{fmt.Sprintf("%d waiting, %d being sent, %d on hold; the oldest since %s",
		q.Due, q.Leased, q.Held, localSecond(q.Oldest))}
}

func (o *overview) backupLines() []string {
	b := o.Backups
	if b == nil {
		return nil
	}

	last, next := "none yet", "not scheduled"
	if b.Last.Backup.ID != "" {
		last = fmt.Sprintf("last %s to %s", localSecond(b.Last.Backup.Time), b.Last.Where)
	}
	if b.Schedule.Where != "" {
		next = "next " + localSecond(b.Next)
	}
	return []string{last + "; " + next}
}

func (o *overview) certificateLines() (lines []string) {
	for _, c := range o.Certificates {
		state := "not issued"
		if !c.NotAfter.IsZero() {
			state = fmt.Sprintf("%s, until %s", c.Source, c.NotAfter.Format(time.DateOnly))
		}
		if c.Replaced {
			state += " (replaced)"
		}
		lines = append(lines, strings.Join(firstOf(c.Names, 2), ", ")+": "+state)
	}
	return firstOf(lines, shownCertificates)
}

func (o *overview) problemLines() (lines []string) {
	if len(o.Problems) == 0 {
		return []string{"none; 'trivet doctor' also checks the DNS and mail delivery"}
	}

	for _, p := range o.Problems {
		lines = append(lines, fmt.Sprintf("%s  %s: %s", p.Status, p.Subject(), p.Found))
	}
	if !o.checked {
		return lines
	}
	return append(firstOf(lines, shownProblems), "'trivet doctor' says what to do")
}

// firstOf returns at most n items, followed by the number of the others.
func firstOf(items []string, n int) []string {
	if len(items) <= n {
		return items
	}
	return append(items[:n:n], fmt.Sprintf("and %d more", len(items)-n))
}
