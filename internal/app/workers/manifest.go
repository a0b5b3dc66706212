// Package workers defines what a deployment keeps of a Workers project's configuration: its
// variables, bindings and schedules for each environment, and how its assets are routed.
//
// It imports no other Trivet package.
package workers

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"trivet/internal/base/lazyregexp"
)

const (
	// ManifestFile is the path of the manifest in a deployment.
	ManifestFile = ".build/manifest.json"
	// Program is the name of the bundled application, beside the manifest.
	Program = "program"
	// WorkerdLevel is the feature level from which all nodes know [Manifest.Workerd].
	WorkerdLevel = 12
	// MaxSize is the size limit in bytes of an encoded manifest.
	MaxSize = 1 << 20

	maxNames = 128
	maxValue = 16 << 10
	maxStore = 128
	maxCrons = 20
)

// Manifest is the configuration of a deployment. Its JSON form is stored.
type Manifest struct {
	Routing      Routing                `json:"routing"`
	Environments map[string]Environment `json:"environments"`
	Notes        []string               `json:"notes,omitempty"` // about what has no effect
	// Workerd selects workerd's behaviour of D1, headers and encodings. The deployments of sites below
	// [WorkerdLevel] lack it, and keep that of Trivet's own applications.
	Workerd bool `json:"workerd,omitempty"`
}

// Environment is the part of a manifest that applies in one environment of a site.
type Environment struct {
	Variables map[string]string `json:"variables,omitempty"`
	Bindings  []Binding         `json:"bindings,omitempty"`
	Crons     []string          `json:"crons,omitempty"` // in Cloudflare's syntax
	// Refusal says why the deployment cannot run in this environment, if it cannot.
	Refusal string `json:"refusal,omitempty"`
}

// Binding is a member of an application's env that is not a string.
type Binding struct {
	Name  string          `json:"name"`
	Kind  string          `json:"kind"`
	Store string          `json:"store,omitempty"` // the namespace of KV, or the bucket of R2
	Value json.RawMessage `json:"value,omitempty"` // of the kind JSON
}

// The kinds of bindings.
const (
	Assets      = "assets"
	D1          = "d1"
	KV          = "kv"
	R2          = "r2"
	JSON        = "json"
	SiteFiles   = "site"        // the files of Workers Sites, read like KV
	Unsupported = "unsupported" // every call throws
)

// Bundling holds a project's options for the bundler. They are not stored.
type Bundling struct {
	Define, Alias           map[string]string
	Text, Data              []string // further extensions of files to import as text or bytes
	Tsconfig                string   // replaces the nearest tsconfig.json
	JSXFactory, JSXFragment string
	KeepNames               bool
	Rules                   []Rule // the first that matches applies, whatever the file's extension
	Source                  string // generated code that replaces the entry point
	Listeners               bool   // a program without a default export becomes a script
}

// Rule makes the imports that match a glob yield text, or an ArrayBuffer.
type Rule struct {
	Glob string // * stands for any text, slashes included
	Data bool
}

// Matches reports whether the rule applies to an import, as it is written in the source.
func (r Rule) Matches(specifier string) bool { return matches(r.Glob, specifier) }

// Names that projects, the bundler and the runtime agree on.
const (
	// ScriptMark begins a program that is a script rather than a module.
	ScriptMark = "// trivet:script"
	// PagesModule is the runtime's router for the functions of Pages.
	PagesModule = "trivet/workerd/pages.js"
	// SiteIndex is both the module and the global that list the files of Workers Sites.
	SiteIndex = "__STATIC_CONTENT_MANIFEST"
)

// AsWorkerd reports whether there is a manifest, and it has [Manifest.Workerd].
func (m *Manifest) AsWorkerd() bool { return m != nil && m.Workerd }

// HasD1 reports whether the environment binds a D1 database.
func (e Environment) HasD1() bool {
	return slices.ContainsFunc(e.Bindings, func(b Binding) bool { return b.Kind == D1 })
}

// For returns the configuration of an environment. A nil manifest has an empty one.
func (m *Manifest) For(environment string) Environment {
	if m == nil {
		return Environment{}
	}
	return m.Environments[environment]
}

// Parse decodes and validates a manifest. It returns nil for an empty text.
func Parse(text []byte) (*Manifest, error) {
	if len(text) == 0 {
		return nil, nil
	}
	m, decoder := new(Manifest), json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(m); err != nil {
		return nil, fmt.Errorf("%w; pack the project with the server's version of Trivet", err)
	}
	err, shown := m.Routing.Check(), strings.Join(m.Notes, "")
	for _, e := range m.Environments {
		err, shown = cmp.Or(err, e.Check()), shown+e.Refusal
	}
	if strings.ContainsFunc(shown, unicode.IsControl) {
		err = errors.New("a name in the configuration has a control character")
	}
	return m, err
}

var (
	validName = lazyregexp.New(`^[\w$.-]{1,64}$`)
	kinds     = []string{Assets, D1, KV, R2, JSON, SiteFiles, Unsupported}
)

// Check validates the names and sizes of an environment's configuration.
func (e Environment) Check() error {
	all := slices.Clone(e.Bindings)
	for name, value := range e.Variables {
		all = append(all, Binding{Name: name, Kind: JSON, Value: []byte(value)})
	}
	if len(all) > maxNames || len(e.Crons) > maxCrons {
		return fmt.Errorf("the limit is %d variables and bindings, and %d crons", maxNames, maxCrons)
	}
	taken := map[string]bool{"user": true, "__proto__": true}
	for _, b := range all {
		switch {
		case !validName.MatchString(b.Name):
			return fmt.Errorf("invalid name %.70q of a variable or binding; "+
				"use 1 to 64 letters, digits and underscores", b.Name)
		case taken[b.Name]:
			return fmt.Errorf("env.%s is built in or defined twice; choose another name", b.Name)
		case !slices.Contains(kinds, b.Kind):
			return fmt.Errorf("env.%s has the unknown kind %.20q", b.Name, b.Kind)
		case len(b.Value) > maxValue:
			return fmt.Errorf("the value of %s is larger than %d KiB", b.Name, maxValue>>10)
		case len(b.Store) > maxStore || strings.ContainsFunc(b.Store, unicode.IsControl):
			return fmt.Errorf("the ID or bucket of %s must be text of at most %d bytes", b.Name, maxStore)
		}
		taken[b.Name] = true
	}
	return nil
}
