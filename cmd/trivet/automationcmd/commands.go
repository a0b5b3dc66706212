// Package automationcmd has the commands for webhooks and scheduled queries.
package automationcmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/webhook"
	"trivet/node/automation"
)

// Webhook returns `trivet webhook`.
func Webhook(c *cli.Invocation) *cobra.Command {
	group := cli.Group("webhook", "Post mail events and changed rows to URLs")
	group.AddCommand(
		cli.Declared(c, automation.AddHook, printSecret),
		cli.Declared(c, automation.ListHooks, printHooks),
		cli.Declared(c, automation.SetHook, one(printHooks)),
		cli.Declared(c, automation.RotateHook, printSecret),
		cli.Declared(c, automation.TestHook, printQueued),
		cli.Declared(c, automation.HookLog, printLog),
		cli.Declared(c, automation.ResendEvent, printQueued),
		cli.Declared(c, automation.SkipEvent, one(printHooks)),
		cli.Declared(c, automation.RemoveHook, cli.PrintRemoved),
	)
	return group
}

// Schedule returns `trivet schedule`.
func Schedule(c *cli.Invocation) *cobra.Command {
	group := cli.Group("schedule", "Mail the results of saved queries on a schedule")
	group.AddCommand(
		cli.DeclaredWithCheck(c, automation.SetSchedule, one(printSchedules), func(s automation.Schedule) error {
			if s.Warning != "" {
				fmt.Fprintln(c.Err, "warning:", s.Warning)
			}
			return nil
		}),
		cli.Declared(c, automation.ListSchedules, printSchedules),
		cli.Declared(c, automation.RunSchedule, printRun),
		cli.Declared(c, automation.RemoveSchedule, cli.PrintRemoved),
	)
	return group
}

// one adapts the printer of a list to a single item.
func one[T any](printList func(io.Writer, []T)) func(io.Writer, T) {
	return func(w io.Writer, item T) { printList(w, []T{item}) }
}

func printSecret(w io.Writer, s automation.Secret) {
	fmt.Fprintf(w, "The receiver verifies requests with this secret, which is shown only now:\n%s\n", s.Secret)
}

func printQueued(w io.Writer, h webhook.Hook) {
	fmt.Fprintf(w, "the event is queued; 'trivet webhook log %s %s' shows the result\n", h.Address, h.Name)
}

func printHooks(w io.Writer, list []webhook.Hook) {
	fmt.Fprintln(w, "ACCOUNT\tNAME\tURL\tEVENTS\tDATABASE\tPAUSED\tWAITING\tDROPPED\tPROBLEM")
	for _, h := range list {
		source := cmp.Or(h.Database, "-")
		if len(h.Tables) > 0 {
			source += " (" + strings.Join(h.Tables, ", ") + ")"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%t\t%d\t%d\t%s\n", h.Address, h.Name, h.URL, strings.Join(h.Events, ","),
			source, h.Paused, h.Pending, h.Dropped, cmp.Or(h.Problem, "none"))
	}
}

func printLog(w io.Writer, list []webhook.Attempt) {
	fmt.Fprintln(w, "TIME\tEVENT\tTYPE\tOUTCOME\tTOOK\tANSWER")
	for _, a := range list {
		if a.Status != 0 {
			a.Detail = fmt.Sprint(a.Status, " ", a.Detail)
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%d ms\t%s\n", a.At.Local().Format(time.DateTime), a.Number, a.Type,
			a.Outcome, a.Milliseconds, a.Detail)
	}
}

func printSchedules(w io.Writer, list []automation.Schedule) {
	fmt.Fprintln(w, "ACCOUNT\tDATABASE\tNAME\tSCHEDULE\tZONE\tTO\tIF ROWS\tNEXT\tLAST RUN")
	for _, s := range list {
		next, last := s.Next.Format(time.DateTime), fmt.Sprintf("%s, rows: %d", s.Last.Format(time.DateTime), s.Rows)
		if s.Paused {
			next = "paused"
		}
		if s.Last.IsZero() {
			last = "-"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%t\t%s\t%s\n", s.Address, s.Database, s.Name, s.Cron, s.Zone,
			strings.Join(s.To, ","), s.IfRows, next, cmp.Or(s.Problem, last))
	}
}

func printRun(w io.Writer, s automation.Schedule) {
	if s.Rows == 0 && s.IfRows {
		fmt.Fprintln(w, "the result has no rows, so nothing was sent")
	} else {
		fmt.Fprintf(w, "sent to %s; rows: %d\n", strings.Join(s.To, ", "), s.Rows)
	}
}
