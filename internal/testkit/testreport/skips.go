package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// skip is a skipped test.
type skip struct {
	test   string // package and name
	reason string
}

var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.+)`)

// skipReason returns the last message in the output of a skipped test.
func skipReason(output []string) string {
	for _, line := range slices.Backward(output) {
		if found := logLine.FindStringSubmatch(line); found != nil {
			return found[1]
		}
	}
	return "no reason given"
}

// testsListed is how many tests are named for one reason.
const testsListed = 3

// listSkips returns each reason on a line, followed by its first tests.
func listSkips(skips []skip) string {
	tests := map[string][]string{}
	for _, s := range skips {
		tests[s.reason] = append(tests[s.reason], s.test)
	}
	var list strings.Builder
	for _, reason := range slices.Sorted(maps.Keys(tests)) {
		all := slices.Sorted(slices.Values(tests[reason]))
		named := all[:min(len(all), testsListed)]
		fmt.Fprintf(&list, "  %s\n      %s", reason, strings.Join(named, ", "))
		if more := len(all) - len(named); more > 0 {
			fmt.Fprintf(&list, " and %d more", more)
		}
		list.WriteString("\n")
	}
	return list.String()
}

// checkSkips returns an error that lists the skipped tests which allowFile does not name.
func checkSkips(skips []skip, allowFile string) error {
	text, err := os.ReadFile(allowFile)
	if err != nil {
		return err
	}
	allowed := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		allowed[strings.Join(strings.Fields(line), " ")] = true
	}
	var unlisted strings.Builder
	for _, s := range skips {
		if !allowed[s.test] {
			fmt.Fprintf(&unlisted, "\n  %s: %s", s.test, s.reason)
		}
	}
	if unlisted.Len() > 0 {
		return fmt.Errorf("these tests must not be skipped; provide what they need, or add them to %s:%s",
			allowFile, &unlisted)
	}
	return nil
}

// recordSkips writes the package and the name of each skipped test to a file.
func recordSkips(skips []skip, file string) error {
	var lines []byte
	for _, s := range skips {
		lines = fmt.Appendln(lines, s.test)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, lines, 0o644)
}
