package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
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

// mayDeliver matches the files that may take a side entrance: the one path of mail, and the state below it.
var mayDeliver = regexp.MustCompile(`^(internal/mail/submit|storage/(queue|mailbox)|` + testkit + `)/|^(` + strings.Join([]string{
	`smtp/repeat.go`,         // calls submit's Deliver
	`storage/spam/replay.go`, // applies the releases in old logs
}, "|") + `)$`)

// sideEntrances returns the places in a file that make a delivery, or store mail past rules, scripts and forwards.
func sideEntrances(file *ast.File) (found []token.Pos) {
	isNamed := func(e ast.Expr, names ...string) bool {
		selector, ok := e.(*ast.SelectorExpr)
		return ok && slices.Contains(names, selector.Sel.Name)
	}
	isDelivery := func(e ast.Expr) bool {
		if list, ok := e.(*ast.ArrayType); ok {
			e = list.Elt
		}
		return isNamed(e, "Delivery") && slices.Contains([]string{"storage", "queue"}, fmt.Sprint(e.(*ast.SelectorExpr).X))
	}

	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.CompositeLit:
			if len(n.Elts) > 0 && isDelivery(n.Type) {
				found = append(found, n.Pos())
			}
		case *ast.CallExpr:
			if call, ok := n.Fun.(*ast.SelectorExpr); ok && isNamed(call, "Deliver", "DeliverAll", "AddItem") {
				found = append(found, n.Pos())
			}
		}
	}
	return found
}

func TestMailTakesOnePath(t *testing.T) {
	output, err := exec.CommandContext(t.Context(), "go", "list", "-f",
		`{{range .GoFiles}}{{$.ImportPath}}/{{.}} {{end}}`, "trivet/...").Output()
	if err != nil {
		t.Fatal(err)
	}

	allowed := 0
	for path := range strings.FieldsSeq(string(output)) {
		path = strings.TrimPrefix(path, "trivet/")
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, filepath.Join("../..", path), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}

		for _, at := range sideEntrances(file) {
			if mayDeliver.MatchString(path) {
				allowed++
			} else {
				t.Errorf("%s delivers mail by itself; use internal/mail/submit, for the server's own mail SendOwn", positions.Position(at))
			}
		}
	}
	if allowed == 0 {
		t.Error("found no delivery at all, want those of internal/mail/submit")
	}
}
