package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/testkit/need"
	"trivet/node/config"
)

func helpOf(t *testing.T, command ...string) string {
	t.Helper()
	var out strings.Builder
	args := append([]string{"help"}, command...)
	if status := run(t.Context(), func() {}, args,
		cli.Streams{Out: &out, Err: &out}); status != cli.ExitDone {
		t.Fatalf("%v: %s, want exit status 0", args, out.String())
	}
	return out.String()
}

var listedCommand = regexp.MustCompile(`(?m)^  [a-z-]+ `)

func TestHelpBeginsWithTheFirstCommands(t *testing.T) {
	first, rest, _ := strings.Cut(helpOf(t), "Usage:")
	listed := listedCommand.FindAllString(first, -1)
	if len(listed) < 10 || len(listed) > 14 {
		t.Errorf("the help begins with %q, want about a dozen commands", listed)
	}

	for _, cmd := range rootCommand(new(cli.Invocation)).Commands() {
		if cmd.IsAvailableCommand() {
			listed = append(listed, "  "+cmd.Name()+" ")
		}
	}
	for _, name := range listed {
		if !strings.Contains(rest, "\n"+name) {
			t.Errorf("%q is not in the list of all commands:\n%s", name, rest)
		}
	}

	var out, errs strings.Builder
	status := run(t.Context(), func() {}, []string{}, cli.Streams{Out: &out, Err: &errs})
	want := first + "trivet: a command is missing; see 'trivet --help'\n"
	if status != 2 || out.Len() > 0 || errs.String() != want {
		t.Errorf("without a command: status %d, output %q, error %q; want 2, none, %q", status, &out, &errs, want)
	}
}

func TestEveryHelpHasExamples(t *testing.T) {
	need.FullRun(t)
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		if cmd.Hidden || cmd.Name() == "help" { // that one is the library's
			return
		}

		_, shown, _ := strings.Cut(helpOf(t, strings.Fields(cmd.CommandPath())[1:]...), "Examples:")
		shown, _, _ = strings.Cut(shown, "\n\n")
		if cmd.Runnable() && strings.Count(shown, "\n  "+cmd.CommandPath()) < 2 {
			t.Errorf("%s needs two lines in examples.txt, and has %q", cmd.CommandPath(), shown)
		}

		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}

	visit(rootCommand(new(cli.Invocation)))
}

func TestExamplesParse(t *testing.T) {
	need.FullRun(t)
	for example := range strings.Lines(strings.ReplaceAll(examples, "\n\n", "\n")) {
		if err := parseExample(example); err != nil {
			t.Errorf("%s%v", example, err)
		}
	}

	for _, wrong := range []string{"trivet domain nonsense", "trivet domain add",
		"trivet serve --nonsense", "trivet demo --nodes x", "trivet database quota shop"} {
		if parseExample(wrong) == nil {
			t.Errorf("%s passes, want an error", wrong)
		}
	}
}

var (
	shellWord   = regexp.MustCompile(`"[^"]*"|\S+`)
	redirection = regexp.MustCompile(` [<>] \S+`)
)

// parseExample checks the command, flags and number of arguments of a line, without running it.
func parseExample(example string) error {
	words := shellWord.FindAllString(redirection.ReplaceAllString(example, ""), -1)
	for i, word := range words {
		words[i] = strings.Trim(word, `"`)
	}

	root := rootCommand(new(cli.Invocation))
	cmd, args, err := root.Find(joinSwitches(root, words[1:]))
	if err != nil {
		return err
	}
	if isGroup(cmd) {
		return fmt.Errorf("%s is only a group", cmd.CommandPath())
	}
	if err := cmd.ParseFlags(args); err != nil {
		return err
	}

	return errors.Join(cmd.ValidateArgs(cmd.Flags().Args()), cmd.ValidateRequiredFlags())
}

func TestRareSettingsAreOnTheirOwnPage(t *testing.T) {
	setup := helpOf(t, "setup")
	all := helpOf(t, "node.toml")
	s := config.Default()
	for _, k := range s.Keys() {
		flag := "--" + k.Name + " "
		if strings.Contains(setup, flag) != slices.Contains(commonSettings, k.Name) {
			t.Errorf("%sin the help of setup:\n%s", flag, setup)
		}
		if !strings.Contains(all, flag) {
			t.Errorf("%sis listed nowhere", flag)
		}
		if err := parseExample("trivet setup a@example.org " + flag + k.Value.String()); err !=
			nil && k.Value.String() != "" {
			t.Error(err)
		}
	}
}

func TestHelpShowsOnlyDefaultsThatApply(t *testing.T) {
	for _, command := range []string{"spam settings", "account limit", "domain set", "group set", "ban add", "backup restore-test"} {
		own, _, _ := strings.Cut(helpOf(t, strings.Fields(command)...), "Global Flags:")
		if strings.Contains(own, "(default ") {
			t.Errorf("the help of %s has a default, want none:\n%s", command, own)
		}
	}

	for command, want := range map[string]string{
		"setup":            `--listen .*\(default .*sieve=:4190`,
		"cluster join":     `(?s)inviting node.*--listen [^(\n]*\n`,
		"group add":        `\(default "members"\)`,
		"demo":             "Without --data",
		"restore":          "backed-up node override",
		"serve":            "node.toml overrides",
		"backup schedule":  "first time",
		"certificate acme": "first time",
		"route set":        "first time",
		"spam dnsbl add":   "first time",
		"vacation set":     "first time",
	} {
		got := helpOf(t, strings.Fields(command)...)
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("the help of %s does not match %s:\n%s", command, want, got)
		}
	}
}

func TestHelpSearchesTheManual(t *testing.T) {
	for topic, want := range map[string]string{
		"2fa":           `(?s)trivet account 2fa .*/docs/howto/credentials`,
		"allowlist":     `(?s)trivet spam sender .*/docs/howto/spam`,
		"downgrade":     `/docs/howto/\S*(up|down)grad`,
		"out of office": `(?s)trivet vacation .*/docs/howto/addresses`,
		"quarantine":    `(?s)trivet spam quarantine .*/docs/howto/`,
	} {
		if got := helpOf(t, topic); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("the help for %q does not match %s:\n%s", topic, want, got)
		}
	}
}

func TestHelpShowsSwitchesWithoutValues(t *testing.T) {
	for _, topic := range []string{"account offboard", "node.toml"} {
		if got := helpOf(t, strings.Fields(topic)...); strings.Contains(got, "true|false") || !strings.Contains(got, "  --") {
			t.Errorf("the help of %s is\n%s\nwant flags, and none with true|false", topic, got)
		}
	}
}
