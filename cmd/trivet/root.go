package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/accountcmd"
	"trivet/cmd/trivet/alertcmd"
	"trivet/cmd/trivet/archivecmd"
	"trivet/cmd/trivet/automationcmd"
	"trivet/cmd/trivet/calendarcmd"
	"trivet/cmd/trivet/cli"
	"trivet/cmd/trivet/dbmailcmd"
	"trivet/cmd/trivet/domaincmd"
	"trivet/cmd/trivet/fetchcmd"
	"trivet/cmd/trivet/flowcmd"
	"trivet/cmd/trivet/sievecmd"
	"trivet/cmd/trivet/sitecmd"
	"trivet/cmd/trivet/spamcmd"
	"trivet/cmd/trivet/ssocmd"
	"trivet/internal/base/printable"
	assistantcmd "trivet/internal/feature/assistant/cmd"
	encryptioncmd "trivet/internal/feature/encryption/cmd"
	gatecmd "trivet/internal/feature/gate/cmd"
	levelcmd "trivet/internal/feature/level/cmd"
	maskcmd "trivet/internal/feature/mask/cmd"
	policycmd "trivet/internal/feature/policy/cmd"
	reachcmd "trivet/internal/feature/reach/cmd"
	"trivet/internal/feature/sendmail"
	sendmailcmd "trivet/internal/feature/sendmail/cmd"
	switchcmd "trivet/internal/feature/switchover/cmd"
	"trivet/node/datadir"
)

// nodeCommands are the commands that set up, run and check a node.
type nodeCommands struct{ *cli.Invocation }

func standardStreams() cli.Streams {
	return cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, release func(), args []string, s cli.Streams) int {
	// Escape control characters, so that names, subjects and remote replies cannot control the
	// terminal. Output to a file or a pipe is left unchanged.
	s.Err = printable.NewWriter(s.Err)
	if isTerminal(s.Out) {
		s.Out = printable.NewWriter(s.Out)
	}

	c := &cli.Invocation{Streams: s, Release: release}
	root := rootCommand(c)
	if err := refuseRenamedCommand(root, args); err != nil {
		fmt.Fprintf(s.Err, "trivet: %v\n", err)
		return cli.ExitStatus(err)
	}

	root.SetArgs(joinSwitches(root, args))
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)

	cmd, err := root.ExecuteContextC(c.CollectReach(ctx))
	c.PrintReach()
	if err != nil {
		fmt.Fprintf(s.Err, "trivet: %v\n", err)
		explainArguments(s.Err, cmd)
	}
	if result, ok := errors.AsType[sendmail.Result](err); ok {
		return result.Status
	}
	return cli.ExitStatus(err)
}

// defaultDir returns the data directory of a command without --data.
func defaultDir() datadir.Dir {
	return datadir.Dir(cmp.Or(os.Getenv("TRIVET_DATA"), datadir.Default))
}

func rootCommand(c *cli.Invocation) *cobra.Command {
	root := cli.Group("trivet", "The mail of a domain and SQL databases, in one binary")
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.PersistentPreRunE = nodeCommands{c}.refuseIgnoredFlags
	root.CompletionOptions.HiddenDefaultCmd = true

	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if args := cmd.Flags().Args(); isGroup(cmd) && len(args) > 0 {
			return cmd.RunE(cmd, args) // the flag belongs to an unknown command
		}
		return cli.UsageOf(cmd, err)
	})

	flags := root.PersistentFlags()
	c.Dir = defaultDir()
	flags.StringVar((*string)(&c.Dir), "data", string(c.Dir), "data directory; also TRIVET_DATA")
	flags.BoolVar(&c.JSON, "json", false, "print JSON")
	root.Version = currentVersion().String()
	root.SetVersionTemplate("{{.Version}}\n")

	for _, part := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Node and cluster", []*cobra.Command{
			nodeCommands{c}.demoCommand(),
			nodeCommands{c}.setupCommand(),
			nodeCommands{c}.serveCommand(),
			nodeCommands{c}.startCommand(),
			clusterCommands{c}.clusterCommand(),
			clusterCommands{c}.listenCommand(),
			certificateCommands{c}.certificateCommand(),
			nodeCommands{c}.settingsCommand(),
			policycmd.Command(c),
			backupCommands{c}.backupCommand(),
			backupCommands{c}.restoreCommand(),
			gatecmd.Activate(c),
			gatecmd.Waiting(c),
			storageCommand(c),
			encryptioncmd.Command(c),
			nodeCommands{c}.upgradeCommand(),
			levelcmd.Command(c),
		}},
		{"Domains and accounts", slices.Concat(
			domaincmd.Commands(c),
			accountcmd.Commands(c),
			calendarcmd.Commands(c),
			ssocmd.Commands(c),
			archivecmd.Commands(c),
			[]*cobra.Command{
				mailboxCommands{c}.imapCommand(),
				mailboxCommands{c}.importCommand(),
				switchcmd.Command(c),
				fetchcmd.Command(c),
				maskcmd.Command(c),
				dbmailcmd.Suppression(c),
				sievecmd.Command(c),
				mailboxCommands{c}.exportCommand(),
			},
		)},
		{"Mail flow", slices.Concat(flowcmd.Commands(c), spamcmd.Commands(c), []*cobra.Command{reachcmd.Command(c), sendmailcmd.Command(c)})},
		{"Databases", []*cobra.Command{
			databaseCommands{c}.sqlCommand(),
			databaseCommands{c}.databaseCommand(),
			automationcmd.Schedule(c),
			assistantcmd.Command(c),
			automationcmd.Webhook(c),
		}},
		{"Web", sitecmd.Commands(c, nodeCommands{c}.runDevNode)},
		{"Checks", []*cobra.Command{
			nodeCommands{c}.statusCommand(),
			nodeCommands{c}.healthCommand(),
			nodeCommands{c}.doctorCommand(),
			alertcmd.Command(c),
			gatecmd.Clock(c),
			nodeCommands{c}.verifyCommand(),
			nodeCommands{c}.versionCommand(),
			nodeCommands{c}.manCommand(),
		}},
	} {
		root.AddGroup(&cobra.Group{ID: part.title, Title: part.title + ":"})
		for _, command := range part.commands {
			command.GroupID = part.title
		}
		root.AddCommand(part.commands...)
	}

	root.AddCommand(settingsTopic())

	// The last wrapper runs first: a command switches user, reads the variables, loads its key, and checks the disk.
	nodeCommands{c}.guardDiskReserve(root)
	nodeCommands{c}.withKeys(root)
	withStartSettings(root)
	nodeCommands{c}.runAsOwner(root)
	nodeCommands{c}.warnOfTakenPorts(root)

	cli.PageLists(root)
	unifyVerbs(root)
	acceptGlossaryNames(root)
	addShowCommands(c, root)
	showExamples(root)
	showSwitchesPlainly(root)
	showFirstCommands(root)
	root.SetHelpCommandGroupID("Checks")
	searchUnknownTopics(root)
	return root
}
