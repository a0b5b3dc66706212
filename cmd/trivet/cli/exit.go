package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"trivet/node/config"
	"trivet/storage"
)

// The exit statuses of every command.
const (
	ExitDone     = 0
	ExitFailed   = 1
	ExitUsage    = 2 // invalid command line
	ExitNoQuorum = 3
)

// UsageOf wraps err as a usage error that points to the help of cmd.
func UsageOf(cmd *cobra.Command, err error) error {
	if strings.HasSuffix(err.Error(), "?") {
		return config.Usagef("%w See '%s --help'", err, cmd.CommandPath())
	}
	return config.Usagef("%w; see '%s --help'", err, cmd.CommandPath())
}

func ExitStatus(err error) int {
	switch {
	case err == nil:
		return ExitDone
	case config.IsUsage(err):
		return ExitUsage
	case storage.KindOf(err) == storage.KindNoQuorum:
		return ExitNoQuorum
	default:
		return ExitFailed
	}
}
