package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"trivet/internal/base/container"
)

// requireVolumeVariable is set by the image, whose own files end with the container.
const requireVolumeVariable = "TRIVET_REQUIRE_VOLUME"

// requireVolume wraps the commands that create a node, so that they call checkVolume first.
func (c nodeCommands) requireVolume(root *cobra.Command) {
	for _, name := range installCommands {
		wrapCommand(root, name, func(run runFunc) runFunc {
			return func(cmd *cobra.Command, args []string) error {
				if err := c.checkVolume(); err != nil {
					return err
				}
				return run(cmd, args)
			}
		})
	}
}

// checkVolume returns an error if the data directory must be on a volume, and is not.
func (c nodeCommands) checkVolume() error {
	if os.Getenv(requireVolumeVariable) == "" {
		return nil
	}

	mounted, err := container.OnVolume(string(c.Dir))
	if err != nil {
		return fmt.Errorf("check that %s is a volume: %w", c.Dir, err)
	}
	if !mounted {
		return fmt.Errorf("no volume is mounted at %s, so all mail would be lost with this container; "+
			"mount one, as with '--volume trivet:%[1]s'", c.Dir)
	}
	return nil
}
