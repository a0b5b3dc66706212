package main

import (
	"fmt"
	"os"

	"trivet/internal/base/container"
)

// requireVolumeVariable is set by the image, whose own files end with the container.
const requireVolumeVariable = "TRIVET_REQUIRE_VOLUME"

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
		return fmt.Errorf("no named volume is mounted at %s, so all mail would be lost with this container; "+
			"mount one, as with '--volume trivet:%[1]s'", c.Dir)
	}
	return nil
}
