package main

import (
	"slices"
	"testing"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
)

func TestListedCommandsUseTheStandardVerbs(t *testing.T) {
	others := []string{"create", "delete", "drop", "edit", "end", "get", "lift", "put", "revoke", "update"}
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		if !cmd.Hidden && slices.Contains(others, cmd.Name()) {
			t.Errorf("%s: use list, show, add, set or remove", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}

	visit(rootCommand(new(cli.Invocation)))
}
