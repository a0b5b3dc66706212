// Package startup gives 'trivet start' and the commands on a stopped node the same settings. Flags override
// variables, these override the file of --config, and that overrides node.toml.
package startup

import (
	"github.com/spf13/pflag"

	"trivet/node/config"
)

// Load returns the settings with which 'trivet start' would run on a node.toml, if it had no flags.
func Load(file string) (config.Settings, error) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	load := config.AddFlags(flags, config.Default(), config.KeyNode)
	if err := FillSettings(flags); err != nil {
		return config.Settings{}, err
	}
	return load(file)
}
