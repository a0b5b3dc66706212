package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/internal/observe"
)

// Group returns a command that only holds subcommands.
func Group(use, short string) *cobra.Command {
	return &cobra.Command{
		Use:                        use,
		Short:                      short,
		SuggestionsMinimumDistance: 2,
		// Let RunE see an unknown subcommand and report it as a usage error.
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return UsageOf(cmd, fmt.Errorf("a command is missing"))
			}
			if advice := notCommands[args[0]]; advice != "" && !cmd.HasParent() {
				return UsageOf(cmd, fmt.Errorf("unknown command %q; %s", args[0], advice))
			}
			return UnknownCommand(cmd, args[0], suggestions(cmd, args)...)
		},
	}
}

// UnknownCommand returns the error for a word that is no subcommand of group. near lists those that it may mean.
func UnknownCommand(group *cobra.Command, word string, near ...string) error {
	err := fmt.Errorf("unknown command %q", word)
	if len(near) > 0 {
		err = fmt.Errorf("%w; did you mean %s?", err, strings.Join(near, " or "))
	}
	return UsageOf(group, err)
}

// Named gives cmd another name, and returns it. A declared command has the last word of its operation's name.
func Named(name string, cmd *cobra.Command) *cobra.Command {
	cmd.Use = name + strings.TrimPrefix(cmd.Use, cmd.Name())
	return cmd
}

// Command returns a command that takes between least and most arguments. use must name the
// arguments in order, because errors quote them.
func Command(
	use, short string, least, most int, run func(cmd *cobra.Command, args []string) error,
) *cobra.Command {
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args: func(cmd *cobra.Command, args []string) error {
			names := strings.Fields(cmd.Use)[1:]
			switch {
			case len(args) < least:
				return UsageOf(cmd, fmt.Errorf("%s is missing", names[len(args)]))
			case len(args) > most:
				return UsageOf(cmd, fmt.Errorf("unexpected argument %q", args[most]))
			}
			return nil
		},
		RunE: run,
	}
	observe.Command(cmd)
	return cmd
}

// Unlimited is the maximum argument count for a command that takes any number.
const Unlimited = 1 << 20

// Inherit sets *setting to before unless flag was given on the command line.
func Inherit[T any](cmd *cobra.Command, flag string, setting *T, before T) {
	if !cmd.Flags().Changed(flag) {
		*setting = before
	}
}

// OmitUnset deletes from request the flags that were not given, so that the node keeps their
// current values.
func OmitUnset(cmd *cobra.Command, request map[string]any, flags ...string) {
	for _, name := range flags {
		if !cmd.Flags().Changed(name) {
			delete(request, name)
		}
	}
}
