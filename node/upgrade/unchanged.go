package upgrade

import (
	"slices"
	"strings"
)

// A view whose table was dropped last year fails in the new release, but the upgrade does not change that. Only the
// release in use can tell. The command asks its binary for the same list, and leaves out what both have.

// wouldFail ends the subject of a line about SQL that does not compile.
const wouldFail = " would fail"

// withoutKnown returns the lines of the new release that the old one does not have. They may word an error differently.
func withoutKnown(lines, old []string) []string {
	subject := func(line string) string {
		before, _, _ := strings.Cut(line, wouldFail+": ")
		return before
	}

	known := map[string]bool{}
	for _, line := range old {
		known[subject(line)] = true
	}
	return slices.DeleteFunc(lines, func(line string) bool { return known[subject(line)] })
}
