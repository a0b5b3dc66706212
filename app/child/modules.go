package child

import (
	"fmt"
	"strings"

	"trivet/app/child/builtin"
	"trivet/app/child/quickjs"
)

// source returns a module for the engine's loader: a file in js, or one of Node's modules. The
// bundler resolves the latter itself, unless the program computes the name.
func (l *loop) source(name string) ([]byte, error) {
	if file, ours := strings.CutPrefix(name, "trivet/"); ours {
		return scripts.ReadFile("js/" + file)
	}
	if _, support := builtin.Lookup(name); support == builtin.Unknown {
		return nil, fmt.Errorf("cannot import %q: it is not part of the deployed program", name)
	}
	moduleSource, err := l.export("node/builtin.js", "moduleSource")
	if err != nil {
		return nil, err
	}
	text, err := l.isolate.Text(moduleSource, name)
	return []byte(text), err
}

// export loads a file in js and returns one of its exports.
func (l *loop) export(file, name string) (quickjs.Value, error) {
	exports, err := l.isolate.Import("trivet/" + file)
	if err != nil {
		return exports, err
	}
	return l.isolate.Property(exports, name), nil
}

// trackContext enables the engine's asynchronous context, for js/context.js.
func (l *loop) trackContext() (any, error) {
	awaited, err := l.export("context.js", "Awaited")
	if err != nil {
		return nil, err
	}
	return l.isolate.TrackContext(awaited), nil
}
