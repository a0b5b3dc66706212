package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/cmd/trivet/cli"
)

func TestEarlierCommandIsUnknown(t *testing.T) {
	// A word that is a directory would otherwise be the destination of a backup.
	t.Chdir(t.TempDir())
	if err := os.Mkdir("drill", 0o700); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ group, earlier, today, rest string }{
		{"", "contact", "addressbook", "import ann@example.org people.vcf"},
		{"", "secondary", "backup-mx", "add example.net --everybody"},
		{"account", "factor", "2fa", "list ann@example.org"},
		{"account connection", "end", "remove", "ann@example.org all"},
		{"account device", "revoke", "remove", "ann@example.org all"},
		{"account session", "end", "remove", "ann@example.org"},
		{"backup", "drill", "restore-test", "--every 24h --identity key"},
		{"ban", "lift", "remove", "192.0.2.0/24"},
		{"database", "create", "add", "shop --owner ann@example.org"},
		{"queue", "drop", "remove", "--all --silent"},
		{"sender", "policy", "set", "example.net none"},
		{"sieve", "get", "show", "ann@example.org main"},
		{"sieve", "put", "set", "ann@example.org main -"},
		{"spam", "held", "quarantine", "list --limit 3"},
		{"spam", "kept", "challenged", "show 1"},
		{"spam", "signs", "heuristics", "list"},
		{"spam challenged", "drop", "remove", "1"},
		{"spam reputation", "forget", "remove", "example.net"},
	} {
		if cmd := commandAt(rootCommand(new(cli.Invocation)), c.group+" "+c.today); cmd.Name() != c.today || cmd.Hidden {
			t.Errorf("%s %s runs %q (hidden: %t), want a listed command of that name", c.group, c.today, cmd.CommandPath(), cmd.Hidden)
		}

		want := fmt.Sprintf("unknown command %q; did you mean %s?", c.earlier, c.today)
		command := c.group + " " + c.earlier
		for _, line := range []string{
			command, command + " " + c.rest, command + " --quiet", command + " --help", command + " -h", "help " + command,
			"--json --data none " + command, c.group + " --data=none " + c.earlier + " " + c.rest,
		} {
			var out, errs strings.Builder
			status := run(t.Context(), func() {}, strings.Fields(line), cli.Streams{Out: &out, Err: &errs})
			if status != 2 || out.Len() > 0 || !strings.Contains(errs.String(), want) {
				t.Errorf("%s: status %d with %q and %q, want 2 and only %q", line, status, &out, &errs, want)
			}
		}
	}

	if written, err := os.ReadDir("drill"); err != nil || len(written) > 0 {
		t.Errorf("./drill has %v (%v), want nothing", written, err)
	}
}

func TestEarlierNameMayBeAValue(t *testing.T) {
	for _, line := range []string{"backup ./drill", "backup --data drill status", "--data contact status", "spam policy held"} {
		if err := refuseRenamedCommand(rootCommand(new(cli.Invocation)), strings.Fields(line)); err != nil {
			t.Errorf("%s: %v, want no error", line, err)
		}
	}
}
