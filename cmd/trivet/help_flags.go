package main

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Cobra keeps template functions in one map without a lock, and tests build several commands at a time.
func init() { cobra.AddTemplateFunc("flagUsages", flagUsages) }

// showSwitchesPlainly makes the help of every command use flagUsages.
func showSwitchesPlainly(root *cobra.Command) {
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", " | flagUsages"))
}

// flagUsages is like [pflag.FlagSet.FlagUsages], but writes --json and not --json[=true|false].
func flagUsages(flags *pflag.FlagSet) string {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	shown.SortFlags = flags.SortFlags

	flags.VisitAll(func(flag *pflag.Flag) {
		plain := *flag
		if flag.Value.Type() == "bool" {
			plain.Value = struct{ pflag.Value }{flag.Value} // hides the method IsBoolFlag
		}
		shown.AddFlag(&plain)
	})
	return shown.FlagUsages()
}
