package accountcmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/privacy"
)

func (c accountCommands) accountExport(cmd *cobra.Command, args []string) error {
	address, err := cli.AddressArgument(args[0])
	if err != nil {
		return err
	}
	return c.Download(cmd.Context(), privacy.PathExport, control.Named{Name: address}, args[1])
}

func erasureCommand(c *cli.Invocation) *cobra.Command {
	erasure := cli.Group("erasure", "Track the erasure of deleted accounts")
	erasure.AddCommand(cli.Declared(c, privacy.ListErasures, printErasures),
		cli.Declared(c, privacy.Scrub, printErasures))
	return erasure
}

func printErasures(w io.Writer, all []privacy.Status) {
	fmt.Fprintln(w, "ID\tREFERENCE\tERASED\tCOPIES")
	for _, e := range all {
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", e.ID, e.Reference,
			e.Erased.Local().Format(time.DateOnly), copies(e))
	}
}

func copies(e privacy.Status) string {
	if e.Versioned != "" {
		return copiesAtStage(e) + "; " + e.Versioned + " is versioned, and keeps deleted backups until a lifecycle rule expires them"
	}
	return copiesAtStage(e)
}

func copiesAtStage(e privacy.Status) string {
	switch {
	case e.Stage == privacy.StageArchive:
		return "sealed in the archive until " + e.SealedUntil.Local().Format(time.DateOnly)
	case e.Stage == privacy.StageBodies:
		return "message bodies, for about ten minutes; then see 'trivet erasure list'"
	case e.Stage == privacy.StageTier:
		return "in tiered storage, until its objects are rewritten, and lost ones repaired; see 'trivet storage tier'"
	case e.Stage == privacy.StageNodes:
		return "in files and log, until the scrub hours or 'trivet erasure scrub' on " +
			strings.Join(e.Nodes, ", ")
	case e.Unchecked != "":
		return "perhaps in backups that could not be checked: " + e.Unchecked
	case e.Stage == privacy.StageBackups && len(e.Backups) == 0:
		return "in old versions of deleted backups"
	case e.Stage == privacy.StageBackups:
		return "in backups, until these are pruned or removed ('trivet backup remove'): " + strings.Join(e.Backups, ", ")
	}
	return "none: gone from files, log and known backups"
}
