package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// nounAliases gives the name in docs/glossary.md for each command that was released with another one.
var nounAliases = map[string]string{
	"secondary":  "backup-mx",
	"spam dnsbl": "block-list",
	"vacation":   "automatic-reply",
}

// flagAliases does the same for flags, by the path of their command.
var flagAliases = map[string]struct{ released, alias string }{
	"doctor":         {"no-blocklists", "no-block-lists"},
	"export maildir": {"mailbox", "folder"},
	"export mbox":    {"mailbox", "folder"},
	"fetch add":      {"mailbox", "folder"},
}

// acceptGlossaryNames makes commands and flags accept the glossary's names beside the released ones.
func acceptGlossaryNames(root *cobra.Command) {
	for path, alias := range nounAliases {
		cmd := commandAt(root, path)
		cmd.Aliases = append(cmd.Aliases, alias)
	}

	for path, names := range flagAliases {
		flags := commandAt(root, path).Flags()
		flags.Lookup(names.released).Usage += " (also --" + names.alias + ")"
		flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
			if name == names.alias {
				name = names.released
			}
			return pflag.NormalizedName(name)
		})
	}
}
