package main

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/storage"
)

// The linker sets these; see the Makefile.
var (
	release  = "0.2.0-dev"
	revision = "" // source commit; empty unless built by make
)

// versionInfo is the JSON output of `trivet version`.
type versionInfo struct {
	Version string `json:"version"`
	// Revision is the source commit, if the binary was built from a repository.
	Revision string `json:"revision,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Level    int    `json:"level"` // feature level
}

func currentVersion() versionInfo {
	return versionInfo{
		Version:  release,
		Revision: revision,
		Level:    storage.Level,
		Go:       runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
	}
}

func (v versionInfo) String() string {
	return fmt.Sprintf("trivet %s (%s, %s)", v.Version, v.Go, v.Platform)
}

func (c nodeCommands) versionCommand() *cobra.Command {
	return cli.Command("version", "Print the version of this binary", 0, 0,
		func(*cobra.Command, []string) error {
			v := currentVersion()
			return c.Print(v, cli.Line("%v", v))
		})
}
