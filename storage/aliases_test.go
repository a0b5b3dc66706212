package storage_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// An alias is a second name that is promised for ever. New code imports the part instead.
func TestNoNewAliases(t *testing.T) {
	released, err := os.ReadFile("../test/compat/testdata/released/42b56b6/names.go.txt")
	if err != nil {
		t.Fatal(err)
	}
	prefix := regexp.MustCompile(`(\w+) "trivet/storage"`).FindSubmatch(released)[1]
	known := map[string]bool{}
	for _, m := range regexp.MustCompile(`\b`+string(prefix)+`\.(\w+)`).FindAllSubmatch(released, -1) {
		known[string(m[1])] = true
	}
	alias := regexp.MustCompile(`(?m)^(?:\t|type |const |var |// )([A-Z]\w*) +(?:= |calls \[)\w+\.`)
	files, _ := filepath.Glob("*.go") // the pattern is valid
	count := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range alias.FindAllSubmatch(source, -1) {
			count++
			if !known[string(m[1])] {
				t.Errorf("%s: %s is a new alias", file, m[1])
			}
		}
	}
	if count == 0 {
		t.Error("found no aliases")
	}
}
