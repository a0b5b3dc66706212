package main

import (
	"cmp"
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/storage"
)

// release replaces the version that the commit gives. The linker sets it to make's VERSION.
var release string

// versionInfo is the JSON output of `trivet version`.
type versionInfo struct {
	Version string `json:"version"`
	// Revision is the source commit, if it is known.
	Revision string `json:"revision,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Level    int    `json:"level"` // feature level
}

func currentVersion() versionInfo {
	source := builtFrom()
	return versionInfo{
		Version:  cmp.Or(release, source.version()),
		Revision: fmt.Sprintf("%.12s", source.hash),
		Level:    storage.Level,
		Go:       runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
	}
}

func (v versionInfo) String() string {
	return fmt.Sprintf("trivet %s (%s, %s, commit %s)", v.Version, v.Go, v.Platform, cmp.Or(v.Revision, "unknown"))
}

func (c nodeCommands) versionCommand() *cobra.Command {
	return cli.Command("version", "Print the version of this binary", 0, 0,
		func(*cobra.Command, []string) error {
			v := currentVersion()
			return c.Print(v, cli.Line("%v", v))
		})
}
