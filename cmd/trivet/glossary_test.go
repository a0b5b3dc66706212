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

func TestAliasesOfCommandsAndFlags(t *testing.T) {
	for _, c := range []struct{ line, command, flag, value string }{
		{"automatic-reply set --subject Away", "vacation set", "subject", "Away"},
		{"database drop --yes", "database remove", "yes", "true"},
		{"restore --trial", "restore", "test", "true"},
		{"spam block-list add --label zen", "spam dnsbl add", "label", "zen"},
		{"doctor --no-block-lists", "doctor", "no-blocklists", "true"},
		{"export maildir --mailbox Sent --folder Junk", "export maildir", "mailbox", "[Sent,Junk]"},
		{"export mbox --folder Junk", "export mbox", "mailbox", "[Junk]"},
		{"fetch add --folder Junk", "fetch add", "mailbox", "Junk"},
	} {
		root := rootCommand(new(cli.Invocation))
		cmd, args, err := root.Find(strings.Fields(c.line))
		if err != nil || cmd.CommandPath() != "trivet "+c.command {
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
	`auto-?repl|vacation (?:repl|message)|web[ -]hook|blacklist|block list|DNS lists?\b|mail program|` +
	`lock-out|sign[ -](?:in|out)\b|two-step|keeper|drill|held (?:mail|spam|message)|kept mail|way back)`)

// exemptLine matches the texts that are synonyms for the search, and the names of checks, which are part
// of the subjects of alerts and so cannot change.
var exemptLine = regexp.MustCompile(`"words\.|"finding\.(?:backup-drills|block-list|held|lockouts|oauth)"`)

// codeSpan matches what a page quotes, such as a released command.
var codeSpan = regexp.MustCompile("`[^`]*`")

func TestTextsUseGlossaryNames(t *testing.T) {
	check := func(where, text string) {
		for _, match := range rejectedName.FindAllStringSubmatch(text, -1) {
			t.Errorf("%s says %q, want the name in docs/glossary.md", where, match[1])
		}
	}

	for _, pattern := range []string{"docs/*.md", "docs/*/*.md", "web/messages/*en.json"} {
		names, err := filepath.Glob("../../" + pattern)
		if len(names) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}

		for _, name := range names {
			if base := filepath.Base(name); base == "glossary.md" || base == "feature-levels.md" {
				continue // they name what was released, and what the code calls it
			}

			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(text)) {
				if !exemptLine.MatchString(line) {
					check(name, codeSpan.ReplaceAllString(line, ""))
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
