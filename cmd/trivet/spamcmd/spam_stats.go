package spamcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/antispam"
	"trivet/node/control"
	"trivet/spam"
	"trivet/storage"
)

func (c spamCommands) spamStatsCommand() *cobra.Command {
	return cli.Command("stats [ADDRESS]", "Show training statistics of the server and of accounts",
		0,
		1, func(cmd *cobra.Command, args []string) error {
			in := control.Named{}
			if len(args) > 0 {
				in.Name = args[0]
			}
			stats := []antispam.Stats{}
			if err := c.Ask(cmd.Context(), "spam.stats", in, &stats); err != nil {
				return err
			}
			return c.Print(stats, func(w io.Writer) {
				for _, s := range stats {
					fmt.Fprintln(w, spamStatText(s))
				}
			})
		})
}

func spamStatText(s antispam.Stats) string {
	who := s.Address
	if who == "" {
		who = "(server)"
	}
	text := fmt.Sprintf("%s\t%d ham\t%d spam\t%d waiting\t%d KiB", who, s.Ham, s.Spam, s.Waiting,
		s.Octets>>10)
	switch {
	case s.Ham == 0 || s.Spam == 0:
		text += "\tneutral: both kinds must be learned first"
	case s.Address != "" && !s.Mature:
		text += fmt.Sprintf("\trejects nothing by content until %d of each kind are learned",
			spam.MatureLessons)
	}
	return text
}

func (c spamCommands) spamForgetCommand() *cobra.Command {
	return cli.Command("forget ADDRESS|*",
		"Reset the training of an account, or with * of the server",
		1, 1, func(cmd *cobra.Command, args []string) error {
			var out control.Removed
			if err := c.Ask(cmd.Context(), "spam.forget", control.Named{Name: args[0]},
				&out); err != nil {
				return err
			}
			return c.Print(out, cli.Line("reset the training of %s", out.Removed))
		})
}

func (c spamCommands) spamScoresCommand() *cobra.Command {
	return cli.Command("scores", "Show the scores of recent messages, and their reasons", 0, 0,
		func(cmd *cobra.Command, _ []string) error {
			var out storage.SpamScores
			if err := c.Ask(cmd.Context(), "spam.scores", antispam.ScoresQuery{},
				&out); err != nil {
				return err
			}
			return c.Print(out, func(w io.Writer) {
				fmt.Fprintf(w,
					"%d messages judged, %d of them to Junk\n\nPROBABILITY\tACCEPTED\tJUNK\n",
					out.Messages, out.Junk)
				for i, b := range out.Bins {
					fmt.Fprintf(w, "%.2f\t%d\t%d\n", float64(i)/float64(len(out.Bins)),
						b.Accepted, b.Junk)
				}
				fmt.Fprintln(w, "\nREASON\tMESSAGES\tPOINTS ON AVERAGE")
				for _, r := range out.Reasons {
					fmt.Fprintf(w, "%s\t%d\t%+.1f\n", r.Name, r.Messages, r.Points)
				}
			})
		})
}
