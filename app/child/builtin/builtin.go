// Package builtin lists the built-in modules of Node, for the bundler and the runtime.
//
// It imports no other Trivet package.
package builtin

import (
	"slices"
	"strings"
)

// Support says how much of a module the runtime has.
type Support int

const (
	// Unknown is a specifier that names no module of Node.
	Unknown Support = iota
	// Unavailable is a module that can be imported, but whose functions throw.
	Unavailable
	// Implemented is a module that works.
	Implemented
)

const (
	implemented = `assert assert/strict async_hooks buffer console crypto diagnostics_channel events
		module os path path/posix perf_hooks process querystring stream stream/consumers
		stream/promises stream/web string_decoder timers timers/promises tty url util util/types zlib`
	unavailable = `child_process cluster constants dgram dns dns/promises domain fs fs/promises http
		http2 https inspector inspector/promises net path/win32 readline readline/promises repl tls
		trace_events v8 vm wasi worker_threads node:punycode node:sqlite node:test`
)

// Lookup returns the name without "node:" of the module that an import names, and its support.
func Lookup(specifier string) (name string, support Support) {
	name = strings.TrimPrefix(specifier, "node:")
	named := func(entry string) bool { return entry == name || entry == specifier }
	switch {
	case slices.ContainsFunc(strings.Fields(implemented), named):
		return name, Implemented
	case slices.ContainsFunc(strings.Fields(unavailable), named):
		return name, Unavailable
	}
	return name, Unknown
}
