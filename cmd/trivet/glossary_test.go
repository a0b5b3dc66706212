package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
)

func TestGlossaryNamesWorkBesideReleasedOnes(t *testing.T) {
	for _, c := range []struct{ line, command, flag, value string }{
		{"automatic-reply set --subject Away", "vacation set", "subject", "Away"},
		{"backup-mx add --everybody", "secondary add", "everybody", "true"},
		{"spam block-list add --label zen", "spam dnsbl add", "label", "zen"},
		{"doctor --no-block-lists", "doctor", "no-blocklists", "true"},
		{"export maildir --mailbox Sent --folder Junk", "export maildir", "mailbox", "[Sent,Junk]"},
		{"export mbox --folder Junk", "export mbox", "mailbox", "[Junk]"},
		{"fetch add --folder Junk", "fetch add", "mailbox", "Junk"},
	} {
		root := rootCommand(new(cli.Invocation))
		cmd, args, err := root.Find(strings.Fields(c.line))
		if err != nil || cmd != commandAt(root, c.command) {
			t.Fatalf("%s: runs %s (%v), want %s", c.line, cmd.CommandPath(), err, c.command)
		}

		if err := cmd.ParseFlags(args); err != nil {
			t.Fatalf("%s: %v", c.line, err)
		}
		if got := cmd.Flag(c.flag).Value.String(); got != c.value {
			t.Errorf("%s: --%s = %s, want %s", c.line, c.flag, got, c.value)
		}
	}
}

// rejectedName matches other names for things in docs/glossary.md. It skips those that are part of a
// flag, a key or an anchor, or that begin a code span.
var rejectedName = regexp.MustCompile(`(?i)(?:^|[\s*\[(]|: ")(trusted relay|secondary MX|smart host|` +
	`auto-?repl|out.of.office|vacation (?:repl|message)|web[ -]hook|bl[ao]cklist|DNS lists?\b|` +
	`mail client|lockout|sign[ -](?:in|out)\b|2FA\b|two-step)`)

func TestTextsUseGlossaryNames(t *testing.T) {
	check := func(where, text string) {
		for _, match := range rejectedName.FindAllStringSubmatch(text, -1) {
			t.Errorf("%s says %q, want the name in docs/glossary.md", where, match[1])
		}
	}

	// Texts with a key "words.…" are synonyms for the search.
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md", "web/messages/*en.json"} {
		names, err := filepath.Glob("../../" + pattern)
		if len(names) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}

		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(text)) {
				if !strings.Contains(line, `"words.`) {
					check(name, line)
				}
			}
		}
	}

	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		check(cmd.CommandPath(), cmd.Short+"\n"+cmd.Long+"\n"+cmd.Flags().FlagUsages())
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand(new(cli.Invocation)))
}
