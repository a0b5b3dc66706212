package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/paging"
)

// PageLists adds the paging flags to every list command under parent, except those that page with
// --after.
func PageLists(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		if isList(cmd) && cmd.Flags().Lookup("after") == nil {
			Paged(cmd)
		}
		PageLists(cmd)
	}
}

func isList(cmd *cobra.Command) bool {
	return strings.HasSuffix(cmd.Name(), "list") || slices.Contains(otherLists, cmd.CommandPath())
}

// otherLists holds the list commands whose names do not end in "list".
var otherLists = []string{"trivet calendar history", "trivet addressbook history", "trivet imap submitters", "trivet trace"}

// Paged adds --search, --offset and --limit to a list, or to a command that lists when it has no
// arguments. They reach the node through the command's context.
func Paged(cmd *cobra.Command) *cobra.Command {
	var page paging.Request
	flags := cmd.Flags()
	flags.StringVar(&page.Search, "search", "", "only rows that contain all these `words`")
	flags.IntVar(&page.Offset, "offset", 0, "skip this many rows")
	if flags.Lookup("limit") == nil {
		flags.IntVar(&page.Limit, "limit", 0, "maximum number of rows; 0: all")
	}
	cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
		if page == (paging.Request{}) {
			return nil
		}
		switch page.Limit, err = flags.GetInt("limit"); {
		case page.Offset < 0 || page.Limit < 0:
			return UsageOf(cmd, errors.New("--offset and --limit must be 0 or more"))
		case len(args) > 0 && !isList(cmd):
			return UsageOf(cmd, errors.New("--search, --offset and --limit cannot be used with arguments"))
		}
		cmd.SetContext(paging.With(cmd.Context(), page))
		return err
	}
	return cmd
}
