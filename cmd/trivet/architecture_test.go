package main

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Sets of packages, as regular expressions for whole paths.
const (
	servers = `smtp|smtp/queue|imap|dav|pgwire|web|hosting|internal/protocol/[^/]+`
	wiring  = `(node|internal/node|cmd)(/.*)?|internal/feature|internal/.*/(part|cmd)`
	helpers = `internal/base/.*`
	testkit = `internal/testkit/.*|test(/.*)?|.*/[a-z]+test`
)

// A prohibition forbids some packages to depend on others, directly or not. Tests are exempt.
type prohibition struct {
	from, notFrom string
	to, notTo     string
	reason        string
}

var prohibitions = []prohibition{
	{from: `raft`, to: `.*`,
		reason: "the log orders bytes, and can be checked without knowing what they mean"},
	{from: helpers + `|backup|dns|egress`, to: `.*`, notTo: helpers,
		reason: "any package may use these, so they must not cause a cycle"},
	{from: `(internal/)?storage(/.*)?`, to: servers + `|raft|dns|egress`,
		reason: "the state follows from its commands alone, with no network"},
	{from: `(format|pgsql|spf)(/.*)?|rule|internal/mail/sieve`, to: `storage/engine`,
		reason: "parsers of hostile input work, and are fuzzed, without a store"},
	{from: `internal/mail|groupware|auth`, to: servers,
		reason: "a service gives every protocol the same rules"},
	{from: `.*`, notFrom: wiring + "|" + testkit, to: wiring + `|raft`,
		reason: "only the node wires parts together, so each can be tested without a cluster"},
	{from: `.*`, notFrom: `cmd/trivet|app/child(/.*)?`, to: `app/child/quickjs`,
		reason: "users' JavaScript runs only in the sandboxed child process"},
	{from: `.*`, notFrom: testkit, to: testkit,
		reason: "fixtures do not belong in the binary"},
}

// choose returns the paths that match one expression and not the other.
func choose(paths []string, include, exclude string) []string {
	in := regexp.MustCompile(`^trivet/(` + include + `)$`)
	out := regexp.MustCompile(`^trivet/(` + exclude + `)$`)
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		return !in.MatchString(path) || out.MatchString(path)
	})
}

// violations returns the forbidden dependencies.
func (p prohibition) violations(all []string, dependencies map[string][]string) (found []string) {
	forbidden := choose(all, p.to, p.notTo)
	for _, from := range choose(all, p.from, p.notFrom) {
		for _, to := range dependencies[from] {
			if slices.Contains(forbidden, to) {
				found = append(found, fmt.Sprintf("%s must not depend on %s: %s", from, to, p.reason))
			}
		}
	}
	return found
}

func TestImports(t *testing.T) {
	output, err := exec.CommandContext(t.Context(), "go", "list", "-f", `{{.ImportPath}} {{join .Deps " "}}`,
		"trivet/...").Output()
	if err != nil {
		t.Fatal(err)
	}

	var all []string
	actual := map[string][]string{}
	for line := range strings.Lines(string(output)) {
		paths := strings.Fields(line)
		all = append(all, paths[0])
		actual[paths[0]] = paths[1:]
	}

	tangled := map[string][]string{}
	for _, path := range all {
		tangled[path] = all
	}

	for _, p := range prohibitions {
		for _, violation := range p.violations(all, actual) {
			t.Error(violation)
		}
		if p.violations(all, tangled) == nil {
			t.Errorf("this prohibition matches no package: %s", p.reason)
		}
	}
}
