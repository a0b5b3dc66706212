package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/node/cluster"
	"trivet/node/control"
)

// A node ignores the fields of a request that it does not know, and may still run an older release than the
// installed binary. So a command asks for the node's release before it sends a flag that came later.

// addedFlags has the flags that a release added to existing commands, and that the node must understand.
type addedFlags struct {
	release string
	level   int // the lowest feature level of a binary that has them
	// flags are by command. One that is given its default asks nothing of an older node, unless it ends with "=".
	flags map[string]string
}

// anyCommand stands for each command that has the flags.
const anyCommand = "*"

// laterFlags has the newest release first. TestNewFlagsAreListed keeps it complete.
var laterFlags = []addedFlags{
	{"0.7.0", 20, map[string]string{
		"import imap": "follow",
	}},
	{"0.6.0", 19, map[string]string{
		"account access add": "folder keep-closed",
		"account offboard":   "keep-closed",
		"calendar set":       "keep-closed",
		"settings apply":     "keep-closed",
		"site configure":     "keep-closed",
		"site deploy":        "keep-closed",
		"site promote":       "keep-closed",
		"site rollback":      "keep-closed",
		"site set":           "keep-closed",
		"account import":     "hashes user-list",
		"import imap":        "force mirror shared",
	}},
	{"0.5.0", 18, map[string]string{
		"account add":    "invite invite-to",
		"account import": "invite",
		"account set":    "remove-password",
		"gateway add":    "results",
		"schedule set":   "dialect",
	}},
	{"0.4.0", 16, map[string]string{
		"account set":     "admin=",
		"activate":        "discard release",
		"alert set":       "administrators= network=",
		"backup schedule": "new-disk",
		"ban list":        "lockouts",
		"route set":       "check connections implicit-tls oauth one-signature rate send-as share",
		"spam dnsbl add":  "label",
		"spam settings":   "hold-junk= require-scan=",
	}},
	{"0.3.0", 12, map[string]string{
		"backup schedule": "verify-days=",
		"database retry":  "rows",
		"site settings":   "login-names",
		"verify":          "changes",
		"webhook add":     "no-attachments",
		"webhook set":     "no-attachments",
	}},
	{"0.2.0", 10, map[string]string{
		"account import":  "skip-invalid",
		"account list":    "removed",
		"backup schedule": "continuous",
		"calendar add":    "journal",
		"calendar remove": "silent",
		"calendar set":    "invitations=",
		"database add":    "dialect",
		"domain list":     "removed",
		"domain set":      "directory=",
		"site list":       "removed",
		"sso ldap":        "nested-groups",
		"sso oidc":        "hosted-domain nested-groups",
	}},
	{"0.1.0", 7, map[string]string{
		anyCommand:         "offset search",
		"account list":     "domain",
		"alias list":       "domain",
		"certificate acme": "profile",
		"domain list":      "domain",
	}},
}

// refuseIgnoredFlags fails if the running node would ignore a flag of the command.
func (c nodeCommands) refuseIgnoredFlags(cmd *cobra.Command, _ []string) error {
	for _, added := range laterFlags {
		flag := added.givenTo(cmd)
		if flag == "" {
			continue
		}

		var status cluster.Status
		if err := c.Ask(cmd.Context(), "status", control.Nothing{}, &status); err != nil {
			return nil // without a node, the command itself fails, or needs none
		}

		isOlder := func(n cluster.NodeStatus) bool { return n.ID == status.Node && added.areNewTo(n) }
		if !slices.ContainsFunc(status.Nodes, isOlder) {
			return nil
		}
		return fmt.Errorf("--%s needs release %s, and the running node has %s; restart the node with this binary, "+
			"or omit the flag", flag, added.release, status.Version)
	}
	return nil
}

// givenTo returns one of the flags by which a command asks for something, or "".
func (a addedFlags) givenTo(cmd *cobra.Command) string {
	path := strings.TrimPrefix(cmd.CommandPath(), "trivet ")
	for word := range strings.FieldsSeq(a.flags[path] + " " + a.flags[anyCommand]) {
		name, always := strings.CutSuffix(word, "=")
		if f := cmd.Flag(name); f != nil && f.Changed && (always || f.Value.String() != f.DefValue) {
			return name
		}
	}
	return ""
}

// numberedLevel is the feature level from which a binary's version has the number of its release.
const numberedLevel = 16

// areNewTo reports whether a node's binary lacks the flags. Several releases may have one feature level.
func (a addedFlags) areNewTo(n cluster.NodeStatus) bool {
	if n.Level != a.level || n.Level < numberedLevel || n.Version == currentVersion().Version {
		return n.Level < a.level
	}
	return slices.Compare(releaseNumbers(n.Version), releaseNumbers(a.release)) < 0
}

// releaseNumbers returns the three numbers with which a version begins, or nil.
func releaseNumbers(version string) []int {
	numbers := make([]int, 3)
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &numbers[0], &numbers[1], &numbers[2]); err != nil {
		return nil
	}
	return numbers
}
