package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/cmd/trivet/cli"
	"trivet/internal/testkit/reference"
	"trivet/node/config"
	"trivet/raft"
	"trivet/storage"
)

const referencePage = "../../docs/reference.md"

func TestReferenceOfSettings(t *testing.T) {
	var rows [][]string
	defaults := config.Default()
	for _, k := range defaults.Keys() {
		rows = append(rows, []string{reference.Code(k.Name), reference.Code(k.Value.String()), reference.Text(k.Usage)})
	}
	reference.Table(t, referencePage, []string{"setting", "default", "meaning"}, rows)
}

func TestReferenceOfCommands(t *testing.T) {
	rows := commandRows(rootCommand(new(cli.Invocation)))
	reference.Table(t, referencePage, []string{"command", "purpose", "flags"}, rows)
}

// commandRows describes the commands below parent that the help lists.
func commandRows(parent *cobra.Command) (rows [][]string) {
	for _, cmd := range parent.Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}
		if !isGroup(cmd) {
			synopsis := slices.Concat(strings.Fields(parent.CommandPath())[1:], []string{cmd.Use})
			rows = append(rows, []string{reference.Code(synopsis...), reference.Text(cmd.Short), reference.Code(ownFlags(cmd)...)})
		}
		rows = append(rows, commandRows(cmd)...)
	}
	return rows
}

// ownFlags lists a command's flags, except the settings and the flags of all lists, which the
// reference describes once.
func ownFlags(cmd *cobra.Command) (names []string) {
	flags := cmd.NonInheritedFlags()
	shared := pflag.NewFlagSet("", pflag.ContinueOnError)
	if flags.Lookup(config.KeyListen) != nil {
		config.AddFlags(shared, config.Default())
	}
	if flags.Lookup("offset") != nil {
		shared.AddFlagSet(cli.Paged(new(cobra.Command)).Flags())
	}

	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && shared.Lookup(f.Name) == nil {
			names = append(names, "--"+f.Name)
		}
	})
	return names
}

func TestTestingNamesEveryFailpoint(t *testing.T) {
	page, err := os.ReadFile("../../docs/testing.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, site := range slices.Concat(storage.Sites(), raft.Sites()) {
		step, _ := strings.CutSuffix(site, ".after")
		step, _ = strings.CutSuffix(step, ".before")
		if !strings.Contains(string(page), "`"+step+"`") {
			t.Errorf("no row for %s", site)
		}
	}
}
