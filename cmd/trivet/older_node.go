package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/node/control"
)

// A node ignores the fields of a request that it does not know, and may still run an older release than the
// installed binary. So a command asks for the node's release before it sends a flag that came later.

// addedFlags has the flags that a release added to existing commands, and that the node must understand.
type addedFlags struct {
	release string
	// flags are by command. One that is given its default asks nothing of an older node, unless it ends with "=".
	flags map[string]string
}

// laterFlags has the releases after 0.7.0, the newest first. TestNewFlagsAreListed keeps it complete.
// The client of the control socket refuses earlier nodes.
var laterFlags = []addedFlags{{"0.8.0", map[string]string{
	"account import":     "charset as-shown",
	"alias import":       "charset",
	"calendar import":    "charset",
	"addressbook import": "charset",
	"sieve set":          "charset",
	"sieve test":         "charset",
	"switch check":       "charset",
}}}

// refuseIgnoredFlags fails if the running node would ignore a flag of the command.
func (c nodeCommands) refuseIgnoredFlags(cmd *cobra.Command, _ []string) error {
	for _, added := range laterFlags {
		flag := added.givenTo(cmd)
		if flag == "" {
			continue
		}

		running, err := control.NewClient(c.Dir).Release(cmd.Context())
		if err != nil || !added.areNewTo(running.Version) {
			return nil // without a node, the command itself fails, or needs none
		}
		return fmt.Errorf("--%s needs release %s, and the running node has %s; restart the node with this binary, "+
			"or omit the flag", flag, added.release, running.Version)
	}
	return nil
}

// givenTo returns one of the flags by which a command asks for something, or "".
func (a addedFlags) givenTo(cmd *cobra.Command) string {
	path := strings.TrimPrefix(cmd.CommandPath(), "trivet ")
	for word := range strings.FieldsSeq(a.flags[path]) {
		name, always := strings.CutSuffix(word, "=")
		if f := cmd.Flag(name); f != nil && f.Changed && (always || f.Value.String() != f.DefValue) {
			return name
		}
	}
	return ""
}

// areNewTo reports whether the binary of a version lacks the flags.
func (a addedFlags) areNewTo(version string) bool {
	return version != currentVersion().Version && slices.Compare(releaseNumbers(version), releaseNumbers(a.release)) < 0
}

// releaseNumbers returns the three numbers with which a version begins, or nil.
func releaseNumbers(version string) []int {
	numbers := make([]int, 3)
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &numbers[0], &numbers[1], &numbers[2]); err != nil {
		return nil
	}
	return numbers
}
