package main

import (
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/node/config"
)

// firstCommands lists what a newcomer needs, in the order of the guides.
const firstCommands = `Start here:
  demo         Try Trivet on a temporary server with sample mail
  setup        Create your server, with a domain and an administrator
  serve        Run the server
  status       See whether all is well
  domain       Print and check the DNS records; add more domains
  certificate  Get certificates that clients trust
  trace        Find out what became of a message
  account      Add people
  alias        Give them more addresses
  backup       Back up, once or on a schedule
  doctor       Find problems, and how to fix them
  sql          Query your mail and your databases
  cluster      Grow to three nodes`

// showFirstCommands puts firstCommands at the top of the help, and before the error of a call without
// a command.
func showFirstCommands(root *cobra.Command) {
	root.Long = root.Short + "\n\n" + firstCommands

	refuse := root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			cmd.PrintErr(root.Long, "\n\n")
		}
		return refuse(cmd, args)
	}
}

// examples holds one example command line per line. Each is shown in the help of the command that
// it runs.
//
//go:embed examples.txt
var examples string

// showExamples makes the help of every command include its examples. They are looked up only when
// help is requested.
func showExamples(root *cobra.Command) {
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if lines := examplesOf(cmd); len(lines) > 0 {
			cmd.Example = "  " + strings.Join(lines, "\n  ")
		}
		help(cmd, args)
	})
}

// explainArguments prints the examples of a command that was given too few or too many arguments.
func explainArguments(w io.Writer, cmd *cobra.Command) {
	if cmd.ValidateArgs(cmd.Flags().Args()) == nil {
		return
	}
	for _, example := range examplesOf(cmd) {
		fmt.Fprintln(w, "example:", example)
	}
}

// examplesOf returns the examples of a command. For a group it returns one example for each of the
// first two subcommands.
func examplesOf(cmd *cobra.Command) []string {
	var own, below []string
	var previous *cobra.Command
	for example := range strings.SplitSeq(examples, "\n") {
		if !strings.HasPrefix(example+" ", cmd.CommandPath()+" ") {
			continue
		}

		runs, _, _ := cmd.Root().Find(strings.Fields(example)[1:]) // a test parses them all
		if runs == cmd {
			own = append(own, example)
		} else if runs != previous && len(below) < 2 {
			below = append(below, example)
			previous = runs
		}
	}

	if len(own) > 0 {
		return own
	}
	return below
}

// commonSettings lists the settings that operators usually choose when they set up a node.
var commonSettings = []string{config.KeyNode, "hostname", "cluster-address", config.KeyListen,
	"tls-cert", "tls-key", "encryption-key-file", "log-level"}

// settingFlags adds the node settings as flags, like [config.AddFlags], and hides all but the
// common settings from the help.
func settingFlags(
	cmd *cobra.Command, defaults config.Settings, without ...string,
) func(file string) (config.Settings, error) {
	load := config.AddFlags(cmd.Flags(), defaults, without...)
	for _, k := range defaults.Keys() {
		if flag := cmd.Flags().Lookup(k.Name); flag != nil {
			flag.Hidden = !slices.Contains(commonSettings, k.Name)
		}
	}

	cmd.Long = cmd.Short +
		".\n\nEvery setting is also a flag; 'trivet help node.toml' lists them all."
	return load
}

// settingsTopic returns the help topic that lists every node setting.
func settingsTopic() *cobra.Command {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.AddFlags(flags, config.Default())
	return &cobra.Command{
		Use:   "node.toml",
		Short: "All settings of a node",
		Long: "Each setting is a key of node.toml in the data directory, and a flag of serve, " +
			"start, setup,\n" +
			"restore, demo and cluster join.\n\n" + flagUsages(flags),
	}
}
