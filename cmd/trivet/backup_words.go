package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
)

// guessedCommands are words that people try as subcommands. As a destination, such a word would get
// all mail and keys without anybody noticing.
var guessedCommands = strings.Fields(`add cancel check claim clean cleanup config configure create delete
	describe disable drill enable forget get help history info init inspect list log logs ls make now off on pause
	prune purge recover remove repair restore resume rm run schedule set settings setup show start stat stats
	status stop usage validate verify version view`)

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// refuseGuessedCommand returns an error if a destination is plainly a guessed subcommand.
func refuseGuessedCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || !slices.Contains(guessedCommands, strings.ToLower(args[0])) || isDirectory(args[0]) {
		return nil
	}
	return cli.UsageOf(cmd, fmt.Errorf("%q is not a command here; for a new directory of that name, write ./%[1]s", args[0]))
}
