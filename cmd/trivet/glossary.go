package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// nounAliases gives a further name for some commands.
var nounAliases = map[string]string{
	"spam dnsbl": "block-list",
	"vacation":   "automatic-reply",
}

// flagAliases does the same for flags, by the path of their command.
var flagAliases = map[string]struct{ listed, alias string }{
	"doctor":         {"no-blocklists", "no-block-lists"},
	"export maildir": {"mailbox", "folder"},
	"export mbox":    {"mailbox", "folder"},
	"fetch add":      {"mailbox", "folder"},
}

// acceptGlossaryNames makes commands and flags accept their other names.
func acceptGlossaryNames(root *cobra.Command) {
	for path, alias := range nounAliases {
		cmd := commandAt(root, path)
		cmd.Aliases = append(cmd.Aliases, alias)
	}

	for path, names := range flagAliases {
		flags := commandAt(root, path).Flags()
		flags.Lookup(names.listed).Usage += " (also --" + names.alias + ")"
		acceptFlagAlias(flags, names.listed, names.alias)
	}

	// Help does not show this one. 'upgrade --check' of 0.7.0 passes it to the new binary.
	acceptFlagAlias(commandAt(root, "restore").Flags(), "test", "trial")
}

func acceptFlagAlias(flags *pflag.FlagSet, listed, alias string) {
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == alias {
			name = listed
		}
		return pflag.NormalizedName(name)
	})
}
