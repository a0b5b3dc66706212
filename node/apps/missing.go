package apps

import (
	"bytes"
	"slices"
	"strings"

	"trivet/app/child/builtin"
	"trivet/internal/base/lazyregexp"
)

// This file names what a program refers to and the runtime lacks.

// runtimeImports matches what the bundler writes for imports that it leaves to the runtime.
var runtimeImports = []*lazyregexp.Regexp{
	lazyregexp.New(`exports = process\.getBuiltinModule\("(node:[\w/]+)"\)`),
	lazyregexp.New(`trivetLacks: "([ !#-~]{1,200})"`),
	lazyregexp.New(`import\("(cloudflare:\w{1,40}|[ !#-~]{1,200}\.wasm)(\?\w+)?"\)`),
}

func missingModules(program []byte) []string {
	var names []string
	for _, pattern := range runtimeImports {
		for _, m := range pattern.FindAllSubmatch(program, 100) {
			name := string(m[1])
			if _, support := builtin.Lookup(name); support != builtin.Implemented && name != "cloudflare:workers" {
				names = append(names, name)
			}
		}
	}
	return noteAbout("imported but not supported, so their functions throw: ", names)
}

func missingGlobals(program []byte) []string {
	var names []string
	for _, name := range []string{"HTMLRewriter", "WebSocketPair"} {
		if bytes.Contains(program, []byte("new "+name)) {
			names = append(names, name)
		}
	}
	return noteAbout("in the code but not supported, so each use throws: ", names)
}

func noteAbout(what string, names []string) []string {
	if names == nil {
		return nil
	}
	slices.Sort(names)
	return []string{what + strings.Join(slices.Compact(names), ", ")}
}
