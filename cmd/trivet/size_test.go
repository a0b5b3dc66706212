package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"trivet/internal/need"
)

// What a package may grow to, without its tests, before it is split.
const (
	maxFiles   = 60
	maxLines   = 8000
	maxMethods = 60 // of one type, without those that it embeds
)

func TestSizes(t *testing.T) {
	need.FullRun(t)
	for _, p := range listPackages(t) {
		dir := filepath.Join("../..", strings.TrimPrefix(p.ImportPath, module))
		for _, excess := range excesses(t, os.DirFS(dir)) {
			t.Errorf("%s: %s", p.ImportPath, excess)
		}
	}
}

// excesses returns the limits that the package in dir is above.
func excesses(t *testing.T, dir fs.FS) (found []string) {
	t.Helper()
	names, err := fs.Glob(dir, "*.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("no source in %v: %v", dir, err)
	}
	names = slices.DeleteFunc(names, func(n string) bool {
		return strings.HasSuffix(n, "_test.go")
	})
	lines, methods := 0, map[string]int{}
	for _, name := range names {
		source, err := fs.ReadFile(dir, name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range bytes.Lines(source) {
			lines++
			if match := receiver.FindSubmatch(line); match != nil {
				methods[string(match[1])]++
			}
		}
	}
	limit := func(what string, count, most int) {
		if count > most {
			found = append(found, fmt.Sprintf("%d %s, at most %d", count, what, most))
		}
	}
	limit("files", len(names), maxFiles)
	limit("lines", lines, maxLines)
	for name, count := range methods {
		limit("methods of "+name, count, maxMethods)
	}
	return found
}

// receiver finds the type of a method in source that gofmt has formatted.
var receiver = regexp.MustCompile(`^func \((?:\w+ )?\*?(\w+)`)

func TestSizesFailAboveTheLimits(t *testing.T) {
	method := &fstest.MapFile{Data: []byte("func (*T) m() {}\n")}
	dir := fstest.MapFS{"a_test.go": method}
	for i := range maxFiles {
		dir[fmt.Sprint(i, ".go")] = &fstest.MapFile{}
	}
	dir["0.go"].Data = bytes.Repeat([]byte("func (t T) m() {}\n"), maxMethods)
	dir["1.go"].Data = bytes.Repeat([]byte("\n"), maxLines-maxMethods)
	if found := excesses(t, dir); found != nil {
		t.Errorf("at the limits: %v", found)
	}
	dir["more.go"] = method
	if found := excesses(t, dir); len(found) != 3 {
		t.Errorf("above all limits: %v", found)
	}
}
