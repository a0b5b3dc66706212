package main

import (
	"os"
	"path/filepath"
	"slices"

	_ "golang.org/x/crypto/x509roots/fallback" // root certificates for systems that have none

	"trivet/app/child"
	"trivet/app/wire"
)

// main runs a command line, or the child process in which a node runs an application.
func main() {
	if filepath.Base(os.Args[0]) == "sendmail" {
		os.Args = slices.Insert(os.Args, 1, "sendmail")
	}
	if len(os.Args) == 2 && os.Args[1] == wire.Command {
		os.Exit(child.Main())
	}
	ctx, release := handleSignals()
	os.Exit(run(ctx, release, os.Args[1:], standardStreams()))
}
