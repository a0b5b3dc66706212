package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

func TestOnlyListedTestsMayFail(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	const passes = "<nil>"

	for _, test := range []struct{ name, entry, args, want string }{
		{"listed", "TestFail # why", "-run Fail|Pass", passes},
		{"listed, and passes", "TestPass # why", "-run Pass", passes},
		{"not listed", "TestPass # why", "-run Fail|Pass", "tests failed"},
		{"one of two", "TestFail # why", "-run Fail|Halves", "tests failed"},
		{"parent", "TestHalves # why", "-run Halves", passes},
		{"subtest", "TestHalves/bad # why", "-run Halves", passes},
		{"other subtest", "TestHalves/good # why", "-run Halves", "tests failed"},
		{"no reason", "TestFail #", "-run Pass", "# REASON"},
		{"no name", "# why", "-run Pass", "# REASON"},
		{"unknown test", "TestFai # why", "-run Pass", "has no test TestFai"},
		{"unknown subtest", "TestPass/part # why", "-run Pass", "no such subtest"},
		{"panic", "TestPanic # why", "-run Pass|Panic", "exit status 1"},
		{"exit", "TestFail # why", "-run Fail|Exit", "exit status 1"},
		{"timeout", "TestFail # why", "-run Fail|Hang -timeout 200ms", "exit status 1"},
		{"build failure", "TestFail # why", "-run Fail " + samplePackage + "/missing", "exit status 1"},
		{"no test", "TestFail # why", "-run Nothing", "no test ran"},
		{"only skips", "TestFail # why", "-run Skip$", "no test ran"},
	} {
		o := options{dir: "../../..", mayFailFile: filepath.Join(t.TempDir(), "list")}
		if err := os.WriteFile(o.mayFailFile, []byte("# A comment.\n"+samplePackage+" "+test.entry), 0o600); err != nil {
			t.Fatal(err)
		}

		var out strings.Builder
		err := run(strings.Fields("go test -json -vet=off "+test.args+" "+samplePackage), o, &out)
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: error = %v, want %s\n%s", test.name, err, test.want, &out)
		}
	}
}
