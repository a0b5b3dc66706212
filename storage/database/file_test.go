package database

import (
	"fmt"
	"strings"
	"testing"
)

// The connection that applies effects has parsed page 1 when it was opened. That page changes from a
// leaf to an interior page as the schema grows.
func TestSchemaGrowsAfterRestart(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	for i := range 30 {
		f.must(s, fmt.Sprintf("CREATE VIEW v%d AS SELECT '%s'", i, strings.Repeat("x", 170*(i%7))))
		if i < 2 {
			f.reopen(i + 1)
		}
		f.must(s, fmt.Sprintf("CREATE TABLE t%d (a)", i))
	}

	f.checkFilesEqual()
}

// reopen closes the file of a follower and opens it again.
func (f *fixture) reopen(follower int) {
	f.t.Helper()
	old := f.log.files[follower]
	err := old.Close()
	if err == nil {
		f.log.files[follower], err = OpenFile(old.path)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}
