package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// verbAliases lists the commands that also do the job of other verbs.
var verbAliases = map[string][]string{
	"certificate import":  {"add"},
	"cluster status":      {"list", "show"},
	"database remove":     {"drop"},
	"domain dkim rotate":  {"add"},
	"domain provider set": {"add"},
	"fetch client set":    {"add"},
	"forward add":         {"set"},
	"route set":           {"add"},
	"schedule set":        {"add"},
	"sender set":          {"add"},
	"settings apply":      {"set"},
	"settings export":     {"show"},
	"sieve set":           {"add"},
	"spam dnsbl add":      {"set"},
	"vacation set":        {"add"},
}

// unifyVerbs gives every noun the verbs list, show, add, set and remove for what it can do.
func unifyVerbs(root *cobra.Command) {
	for path, verbs := range verbAliases {
		cmd := commandAt(root, path)
		cmd.Aliases = append(cmd.Aliases, verbs...)
	}
}

// commandAt returns the command with a path such as "cluster join", which must exist.
func commandAt(root *cobra.Command, path string) *cobra.Command {
	cmd, rest, err := root.Find(strings.Fields(path))
	if err != nil || len(rest) > 0 {
		panic("no command " + path)
	}
	return cmd
}

// isGroup reports whether cmd only holds subcommands.
func isGroup(cmd *cobra.Command) bool { return cmd.HasSubCommands() && cmd.Use == cmd.Name() }
