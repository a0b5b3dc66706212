package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/internal/node/policy"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/manifest"
)

func (c nodeCommands) settingsCommand() *cobra.Command {
	export := cli.DeclaredAs[control.Nothing](c.Invocation, "settings.list", "export",
		"Print the settings of the cluster as text, without any secret", func(w io.Writer, out manifest.Exported) {
			fmt.Fprintln(w, strings.TrimRight(out.Text, "\n"))
		})

	apply := cli.Command("apply FILE", "Apply a settings file to the cluster; - is standard input",
		1, 1, nil)
	apply.Args = cobra.MatchAll(refuseSingleSetting, apply.Args)
	dryRun := apply.Flags().Bool("dry-run", false, "only show what would change")
	keepClosed := apply.Flags().Bool("keep-closed", true, "do not open withheld folders, nor calendars, when a colleague's access changes; =false opens")
	apply.RunE = func(cmd *cobra.Command, args []string) error {
		text, err := readSettingsText(cmd.InOrStdin(), args[0])
		if err != nil {
			return err
		}

		operation := "settings.apply"
		if *dryRun {
			operation = "settings.try"
		}
		return cli.Call(c.Invocation, cmd, operation, manifest.Request{Text: string(text), KeepClosed: keepClosed}, appliedText)
	}

	cmd := cli.Group("settings", "Export the replicated settings as text, and apply such a text")
	cmd.AddCommand(export, apply)
	return cmd
}

// refuseSingleSetting leads from 'settings set NAME VALUE' to the place of that setting.
func refuseSingleSetting(_ *cobra.Command, args []string) error {
	named := func(k config.Key) bool { return k.Name == args[0] }
	if len(args) != 2 || !slices.ContainsFunc(new(config.Settings).Keys(), named) {
		return nil
	}

	if _, err := policy.Canonical(args[0], ""); err != nil {
		return config.Usagef("%s: %w", args[0], err)
	}
	return config.Usagef("this command takes a file; run 'trivet policy set %s %s'", args[0], args[1])
}

// readSettingsText reads a settings file, or standard input for "-", up to the size limit of a
// control request.
func readSettingsText(stdin io.Reader, name string) ([]byte, error) {
	from := stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		from = f
	}

	file, err := io.ReadAll(io.LimitReader(from, control.MaxRequest))
	if err != nil {
		return nil, err
	}
	return textfile.DecodeSecret(file)
}

func appliedText(w io.Writer, a manifest.Applied) {
	for _, s := range a.Changes {
		fmt.Fprintln(w, s.Change)
	}
	for _, difference := range a.Unapplied {
		fmt.Fprintln(w, "not applied:", difference)
	}

	switch {
	case len(a.Changes)+len(a.Unapplied) == 0:
		fmt.Fprintln(w, "no changes: the settings already match")
	case a.DryRun:
		fmt.Fprintln(w, "nothing was changed: run it without --dry-run")
	}
}
