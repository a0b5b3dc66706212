package spamcmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"trivet/node/antispam"
	"trivet/node/control"
	"trivet/spam"
	"trivet/storage"
)

func printStats(w io.Writer, stats []antispam.Stats) {
	for _, s := range stats {
		fmt.Fprintln(w, spamStatText(s))
	}
	heading := "\nMODEL\tREASON\tLEARNED FACTOR\n"
	for _, s := range stats {
		for _, name := range slices.Sorted(maps.Keys(s.Weights)) {
			if factor := s.Weights[name]; factor != 1 {
				fmt.Fprintf(w, "%s%s\t%s\t%.2f\n", heading, modelName(s), name, factor)
				heading = ""
			}
		}
	}
}

func modelName(s antispam.Stats) string {
	return cmp.Or(s.Address, "(server)")
}

func spamStatText(s antispam.Stats) string {
	text := fmt.Sprintf("%s\t%d ham\t%d spam\t%d waiting\t%d KiB", modelName(s), s.Ham, s.Spam, s.Waiting,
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

func printTrainingReset(w io.Writer, out control.Removed) {
	fmt.Fprintf(w, "reset the training of %s\n", out.Removed)
}

func printScores(w io.Writer, out storage.SpamScores) {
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
}
