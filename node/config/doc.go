// Package config holds the settings of one node. Each setting is a key of node.toml and a flag.
// Flags override the file, and the file overrides the defaults.
//
// The package turns settings into listeners, limits, a logger and a resolver. It does not touch
// replicated state.
package config
