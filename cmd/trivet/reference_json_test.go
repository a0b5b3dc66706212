package main

import (
	"cmp"
	"fmt"
	"go/types"
	"maps"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/cmd/trivet/internal/observe"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/reference"
)

// withoutKeys lists the commands that print no JSON, or whose keys depend on the data.
var withoutKeys = []string{"api describe", "man", "sendmail", "serve", "site dev", "sql", "start",
	"spam heuristics add", "spam heuristics list", "spam heuristics remove", "switch script"}

// requestKeys lists secrets that are part of a request, and are cleared where its type is also the result.
var requestKeys = []string{"verifier", "bind_password"}

// TestReferenceOfJSON lists the keys of the types that each command passes to Print. It is not
// parallel, because it replaces [observe.Command].
func TestReferenceOfJSON(t *testing.T) {
	need.FullRun(t)
	source := loadCommandSource(t)
	stacks := declarationStacks()

	var results []string
	commands := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(stacks)) {
		forms := source.resultsAt(stacks[name])
		if forms == nil {
			t.Errorf("found no keys for %q; print a struct, or add the command to withoutKeys", name)
		}

		result := strings.Join(forms, "; or ")
		if commands[result] == nil {
			results = append(results, result)
		}
		commands[result] = append(commands[result], name)
	}

	var rows [][]string
	for _, result := range results {
		rows = append(rows, []string{joinVerbs(commands[result]), referToOthers(result, results, commands)})
	}
	reference.Table(t, "../../docs/reference/json.md", []string{"command", "keys"}, rows)
}

// declarationStacks returns the calls that create each command of the table, the innermost first.
func declarationStacks() map[string][]string {
	created := map[*cobra.Command][]string{}
	defer func(before func(*cobra.Command)) { observe.Command = before }(observe.Command)
	observe.Command = func(cmd *cobra.Command) { created[cmd] = callSites() }
	root := rootCommand(new(cli.Invocation))

	stacks := map[string][]string{}
	for cmd, stack := range created {
		name := strings.TrimPrefix(cmd.CommandPath(), "trivet ")
		if cmd.Root() == root && !cmd.Hidden && !cmd.Parent().Hidden && !slices.Contains(withoutKeys, name) {
			stacks[name] = stack
		}
	}

	for _, noun := range listedNouns {
		delete(stacks, noun.path+" show")
	}
	return stacks
}

func callSites() (sites []string) {
	counters := make([]uintptr, 32)
	frames := runtime.CallersFrames(counters[:runtime.Callers(0, counters)])

	callee := ""
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		sites = append(sites, callSite(frame.File, frame.Line, callee))
		callee = path.Ext(strings.TrimSuffix(frame.Function, "[...]"))[1:]
		if strings.HasPrefix(callee, "func") {
			callee = ""
		}
	}
	return sites
}

// callSite names a call; callee is empty for a function literal. It keeps only the file's last two
// folders, which are the same with and without -trimpath.
func callSite(file string, line int, callee string) string {
	parts := strings.Split(file, "/")
	return fmt.Sprint(parts[max(0, len(parts)-3):], line, callee)
}

// joinVerbs writes the sorted commands "alias add" and "alias set" as "alias add|set".
func joinVerbs(names []string) string {
	var cells []string
	previous := ""
	for _, name := range names {
		noun := name[:strings.LastIndexByte(name, ' ')+1]
		if noun != "" && noun == previous {
			cells[len(cells)-1] += "|" + name[len(noun):]
		} else {
			cells = append(cells, name)
		}
		previous = noun
	}

	for i := range cells {
		cells[i] = reference.Code(cells[i])
	}
	return strings.Join(cells, ", ")
}

// referToOthers replaces another command's whole result within result by that command's name.
func referToOthers(result string, results []string, commands map[string][]string) string {
	const fewKeys = 5
	whole := result
	longestFirst := func(a, b string) int { return len(b) - len(a) }
	for _, other := range slices.SortedStableFunc(slices.Values(results), longestFirst) {
		if other != whole && strings.Count(other, ",") >= fewKeys {
			result = strings.ReplaceAll(result, other, "as for "+reference.Code(commands[other][0]))
		}
	}
	return result
}

// typeKeys lists the keys of a type, or of its elements, with nested keys in parentheses.
func typeKeys(t types.Type) string {
	if types.NewMethodSet(types.NewPointer(t)).Lookup(nil, "MarshalText") != nil {
		return ""
	}

	switch t := t.Underlying().(type) {
	case *types.Map:
		if keys := typeKeys(t.Elem()); keys != "" {
			return "by name: " + keys
		}
	case interface{ Elem() types.Type }:
		return typeKeys(t.Elem())
	case *types.Struct:
		return structKeys(t)
	}
	return ""
}

func structKeys(t *types.Struct) string {
	var keys []string
	firstWith := map[string]string{}
	for i := range t.NumFields() {
		field := t.Field(i)
		name, _, _ := strings.Cut(reflect.StructTag(t.Tag(i)).Get("json"), ",")
		if name == "-" || !field.Exported() && !field.Embedded() || slices.Contains(requestKeys, name) {
			continue
		}

		key := reference.Code(cmp.Or(name, field.Name()))
		switch nested := typeKeys(field.Type()); {
		case field.Embedded() && name == "":
			key = nested
		case firstWith[nested] != "":
			key += " (like " + firstWith[nested] + ")"
		case nested != "":
			firstWith[nested] = key
			key += " (" + nested + ")"
		}

		if key != "" {
			keys = append(keys, key)
		}
	}
	return strings.Join(keys, ", ")
}
