package upgrade

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/node/answers"
	"trivet/node/control"
	"trivet/storage/database"
)

// A view whose table was dropped last year fails in the new release, but the upgrade does not change that. Only the
// release in use can tell. The command asks its binary for the same list, and leaves out what both have. The list
// of 0.7.0 omits the statements that the running node refuses too, so the new binary must omit them as well.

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

// failsAlready reports whether the running node refuses a statement for the same reason.
func (d definitions) failsAlready(ctx context.Context, sql string, problem error) bool {
	if d.original == "" {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, control.Timeout)
	defer cancel()

	state := answers.Node{Dir: d.original}.Refusal(ctx, d.name, sql)
	return state != "" && state == string(database.StateOf(problem))
}
