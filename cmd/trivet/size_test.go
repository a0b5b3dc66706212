package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"trivet/internal/testkit/need"
)

// A package that exceeds one of these limits, without its tests, must be split.
const (
	maxFiles   = 60
	maxLines   = 8000
	maxMethods = 60 // of one type and its wrappers
)

// largeTypes lists the types that may exceed maxMethods, with the reason.
var largeTypes = map[string]string{
	"trivet/web.Shell": "its methods are the handlers of the login and account pages, " +
		"which have no state of their own",
	"trivet/pgwire.session": "the protocol's messages and the utility statements (SET, COPY, " +
		"cursors) all change one connection's transaction and output",
	"trivet/pgsql/bind.binder": "it is one recursive pass with a method for each construct of SQL",
}

func TestSizes(t *testing.T) {
	need.FullRun(t)
	var excepted []string
	for _, p := range listPackages(t) {
		dir := filepath.Join("../..", strings.TrimPrefix(p.ImportPath, module))
		for _, e := range excesses(t, os.DirFS(dir)) {
			if name := p.ImportPath + "." + e.what; largeTypes[name] != "" {
				excepted = append(excepted, name)
			} else {
				t.Errorf("%s: %s: %d, at most %d", p.ImportPath, e.what, e.count, e.limit)
			}
		}
	}
	for name := range largeTypes {
		if !slices.Contains(excepted, name) {
			t.Errorf("%s is within the limit; remove it from largeTypes", name)
		}
	}
}

// excess is a count above its limit: of "files", of "lines", or of the methods of a named type.
type excess struct {
	what         string
	count, limit int
}

// excesses returns the limits that the package in dir exceeds.
func excesses(t *testing.T, dir fs.FS) []excess {
	t.Helper()
	files, lines := parsePackage(t, dir)
	all := []excess{{"files", len(files), maxFiles}, {"lines", lines, maxLines}}
	for name, count := range countMethods(files) {
		all = append(all, excess{name, count, maxMethods})
	}
	return slices.DeleteFunc(all, func(e excess) bool { return e.count <= e.limit })
}

func parsePackage(t *testing.T, dir fs.FS) (files []*ast.File, lines int) {
	t.Helper()
	names, err := fs.Glob(dir, "*.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("no source in %v: %v", dir, err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := fs.ReadFile(dir, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files, lines = append(files, file), lines+bytes.Count(source, []byte("\n"))
	}
	return files, lines
}

// countMethods returns the number of methods of each type, including those of its wrappers.
func countMethods(files []*ast.File) map[string]int {
	structs := map[string][]*ast.Field{}
	var receivers []string
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.TypeSpec:
				if s, ok := n.Type.(*ast.StructType); ok {
					structs[n.Name.Name] = s.Fields.List
				}
			case *ast.FuncDecl:
				if n.Recv != nil {
					receivers = append(receivers, typeName(n.Recv.List[0].Type))
				}
				return false
			}
			return true
		})
	}
	counts := map[string]int{}
	for _, name := range receivers {
		counts[unwrap(name, structs)]++
	}
	return counts
}

// unwrap returns the type of which name is a wrapper, or else name. A wrapper embeds a struct of
// its package, and either has no other field or is itself a field of that struct.
func unwrap(name string, structs map[string][]*ast.Field) string {
	for _, field := range structs[name] {
		inner := typeName(field.Type)
		if field.Names != nil || structs[inner] == nil {
			continue
		}
		held := slices.ContainsFunc(structs[inner], func(f *ast.Field) bool {
			return typeName(f.Type) == name
		})
		if held || len(structs[name]) == 1 {
			return inner
		}
	}
	return name
}

// typeName returns the name of a type of the same package, or "".
func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.IndexExpr:
		return typeName(e.X)
	case *ast.IndexListExpr:
		return typeName(e.X)
	}
	return ""
}

func TestSizesFailAboveTheLimits(t *testing.T) {
	file := func(source string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte("package p;" + source)}
	}
	dir := fstest.MapFS{"a_test.go": file("func (*T) m() {}\n")}
	for i := range maxFiles {
		dir[fmt.Sprint(i, ".go")] = file("")
	}
	dir["0.go"] = file(strings.Repeat("func (t T) m() {}\n", maxMethods))
	dir["1.go"] = file("type T struct{ p *part }" + strings.Repeat("\n", maxLines-maxMethods))
	dir["2.go"] = file("type request struct{ *T; n int }; func (request) m() {}")
	if found := excesses(t, dir); len(found) != 0 {
		t.Errorf("at the limits: %v", found)
	}
	for _, source := range []string{
		"func (*T) m() {}\n",
		"type wrapper struct{ *T }; func (wrapper) m() {}\n",
		"type part struct{ *T; n int }; func (*part) m() {}\n",
	} {
		dir["more.go"] = file(source)
		if found := excesses(t, dir); len(found) != 3 {
			t.Errorf("above all limits with %q: %v", source, found)
		}
	}
}
