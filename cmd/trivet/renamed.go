package main

import (
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
)

// renamedCommands gives today's last word for the commands that old scripts call by another. Most are too far
// from it for a guess.
var renamedCommands = map[string]string{
	"trivet account connection end": "remove",
	"trivet account device revoke":  "remove",
	"trivet account factor":         "2fa",
	"trivet account session end":    "remove",
	"trivet backup drill":           "restore-test",
	"trivet ban lift":               "remove",
	"trivet contact":                "addressbook",
	"trivet database create":        "add",
	"trivet queue drop":             "remove",
	"trivet secondary":              "backup-mx",
	"trivet sender policy":          "set",
	"trivet sieve get":              "show",
	"trivet sieve put":              "set",
	"trivet spam challenged drop":   "remove",
	"trivet spam held":              "quarantine",
	"trivet spam kept":              "challenged",
	"trivet spam reputation forget": "remove",
	"trivet spam signs":             "heuristics",
}

// refuseRenamedCommand returns the error for an unknown command if args call one of [renamedCommands], or ask for
// its help. It runs before cobra, which would take 'backup drill' for a backup into ./drill, and would answer
// 'spam held --help' with the help of 'spam'.
func refuseRenamedCommand(root *cobra.Command, args []string) error {
	cmd, rest, _ := root.Find(args) // the root takes any arguments, so this cannot fail
	if cmd.CommandPath() == "trivet help" {
		cmd, rest, _ = root.Find(rest)
	}

	word := firstArgument(cmd, rest)
	if today, renamed := renamedCommands[cmd.CommandPath()+" "+word]; renamed {
		return cli.UnknownCommand(cmd, word, today)
	}
	return nil
}

// firstArgument returns the first of args that is neither a flag nor a flag's value, or "". Like cobra, it
// assumes that an unknown flag has a value.
func firstArgument(cmd *cobra.Command, args []string) string {
	cmd.InitDefaultHelpFlag()
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			return args[i]
		}

		name, isLong := strings.CutPrefix(args[i], "--")
		flag := cmd.Flag(name)
		if isLong && name != "" && !strings.Contains(name, "=") && (flag == nil || flag.NoOptDefVal == "") {
			i++
		}
	}
	return ""
}
