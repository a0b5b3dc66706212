package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// times has the seconds that each top-level test took, by its package and name.
type times map[string]float64

// add notes the end of a test. Go leaves parallel subtests out of their parent's time, so a test
// counts at least as long as its slowest subtest.
func (t times) add(e event) {
	parent, _, _ := strings.Cut(e.Test, "/")
	test := e.Package + " " + parent
	t[test] = max(t[test], e.Elapsed)
}

// appendTo appends a line for each test to a file.
func (t times) appendTo(name string) error {
	var lines []byte
	for _, test := range slices.Sorted(maps.Keys(t)) {
		lines = fmt.Appendf(lines, "%.1f %s\n", t[test], test)
	}

	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}
