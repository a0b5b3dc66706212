package node

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The list of pages for the browser tests has exactly the pages that are mounted.
func TestPagesAreListed(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)

	text, err := os.ReadFile("../test/web/testdata/pages.txt")
	if err != nil {
		t.Fatal(err)
	}

	var listed []string
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 0 && fields[0] != "#" {
			listed = append(listed, fields[0])
		}
	}

	mounted := n.shell.Patterns()
	for _, pattern := range mounted {
		if !slices.Contains(listed, pattern) {
			t.Errorf("%s is on no line of test/web/testdata/pages.txt: say there where to look at it",
				pattern)
		}
	}

	for _, pattern := range listed {
		if !slices.Contains(mounted, pattern) {
			t.Errorf("%s is in test/web/testdata/pages.txt, but no page", pattern)
		}
	}
}

// Every reason for a spam verdict has a text in the web's catalogue.
func TestReasonsHaveTexts(t *testing.T) {
	catalogue, err := os.ReadFile("../web/messages/reason.en.json")
	if err != nil {
		t.Fatal(err)
	}

	name := regexp.MustCompile(
		`"((?:rdns|spf|dkim|dmarc|sender|phishing|sign|attachment|virus)\.[a-z-]+)"`)
	found := 0
	err = filepath.WalkDir("../spam", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}

		source, err := os.ReadFile(path)
		for _, match := range name.FindAllStringSubmatch(string(source), -1) {
			found++
			if !strings.Contains(string(catalogue), `"reason.`+match[1]+`"`) {
				t.Errorf("%s: %s has no text", path, match[1])
			}
		}
		return err
	})
	if err != nil || found < 30 {
		t.Errorf("%d reasons: %v, want at least 30", found, err)
	}
}
