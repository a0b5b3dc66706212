package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/manifest"
)

func (c nodeCommands) settingsCommand() *cobra.Command {
	export := cli.Command("export", "Print the settings of the cluster as text, without any secret",
		0,
		0, func(cmd *cobra.Command, _ []string) error {
			var out manifest.Exported
			if err := c.Ask(cmd.Context(), "settings.list", control.Nothing{}, &out); err != nil {
				return err
			}
			return c.Print(out, cli.Line("%s", strings.TrimRight(out.Text, "\n")))
		})
	apply := cli.Command("apply FILE", "Apply a settings file to the cluster; - is standard input",
		1,
		1, nil)
	dryRun := apply.Flags().Bool("dry-run", false, "only show what would change")
	apply.RunE = func(cmd *cobra.Command, args []string) error {
		text, err := readSettingsText(cmd.InOrStdin(), args[0])
		if err != nil {
			return err
		}
		operation := "settings.apply"
		if *dryRun {
			operation = "settings.try"
		}
		var out manifest.Applied
		if err := c.Ask(cmd.Context(), operation, manifest.Request{Text: string(text)},
			&out); err != nil {
			return err
		}
		return c.Print(out, func(w io.Writer) { appliedText(w, out) })
	}
	cmd := cli.Group("settings", "Export the replicated settings as text, and apply such a text")
	cmd.AddCommand(export, apply)
	return cmd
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
	return io.ReadAll(io.LimitReader(from, control.MaxRequest))
}

func appliedText(w io.Writer, a manifest.Applied) {
	for _, s := range a.Changes {
		fmt.Fprintln(w, s.Change)
	}
	switch {
	case len(a.Changes) == 0:
		fmt.Fprintln(w, "no changes: the settings already match")
	case a.DryRun:
		fmt.Fprintln(w, "nothing was changed: run it without --dry-run")
	}
}
