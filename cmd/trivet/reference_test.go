package main

import (
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/config"
	"trivet/raft"
	"trivet/storage"
)

func readDoc(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile("../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// The reference has every setting with the default it really has.
func TestReferenceOfSettings(t *testing.T) {
	reference := readDoc(t, "reference.md")
	s := config.Default()
	for _, k := range s.Keys() {
		row := "| `" + k.Name + "` | "
		if value := k.Value.String(); value != "" {
			row += "`" + value + "` |"
		}
		if !strings.Contains(reference, row) {
			t.Errorf("no row %q", row)
		}
	}
}

// The reference has every command and every flag of its own.
func TestReferenceOfCommands(t *testing.T) {
	reference := readDoc(t, "reference.md")
	c := &cli.Invocation{Streams: cli.Streams{Out: io.Discard, Err: io.Discard}}
	settings := config.Default()
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		if cmd.Hidden {
			return
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
		if len(cmd.Commands()) > 0 || cmd.Name() == "help" || !cmd.Runnable() {
			return
		}
		// The row of a command begins with how it is used.
		row := regexp.MustCompile("(?m)^\\| `" + regexp.QuoteMeta(cmd.CommandPath()) +
			"[ `].*$").FindString(reference)
		if row == "" {
			t.Errorf("no row for %q", cmd.CommandPath())
		}
		if cmd.Flags().Lookup("offset") != nil {
			row += "--search --offset --limit" // said once, for all lists
		}
		for _, flag := range strings.Fields(cmd.NonInheritedFlags().FlagUsages()) {
			isSetting := slices.ContainsFunc(settings.Keys(), func(k config.Key) bool {
				return "--"+k.Name == flag
			})
			if strings.HasPrefix(flag, "--") && flag != "--help" && !isSetting &&
				!strings.Contains(row, strings.TrimSuffix(flag, ":")) {
				t.Errorf("no %s in the row for %q", flag, cmd.CommandPath())
			}
		}
	}
	visit(rootCommand(c))
}

func TestTestingNamesEveryFailpoint(t *testing.T) {
	page := readDoc(t, "testing.md")
	for _, site := range slices.Concat(storage.Sites(), raft.Sites()) {
		step, _ := strings.CutSuffix(site, ".after")
		step, _ = strings.CutSuffix(step, ".before")
		if !strings.Contains(page, "`"+step+"`") {
			t.Errorf("no row for %s", site)
		}
	}
}
