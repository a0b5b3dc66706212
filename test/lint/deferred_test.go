package lint

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

// TestDeferredTestsRun checks that no test is lost between CI and `make test-release`. CI omits
// the tests of deferred.txt by name alone, so no other package may use one of these names.
func TestDeferredTestsRun(t *testing.T) {
	t.Parallel()
	list, err := os.ReadFile("../deferred.txt")
	if err != nil {
		t.Fatal(err)
	}

	directories := directoriesOfTests(t)
	testsOfStage := map[string][]string{}
	for line := range strings.Lines(string(list)) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(fields) != 3 {
			t.Fatalf("line %q: want a stage, a directory and a test", line)
		}

		stage, directory, test := fields[0], fields[1], fields[2]
		if got := directories[test]; !slices.Equal(got, []string{directory}) {
			t.Errorf("%s is declared in %v, want it only in %s", test, got, directory)
		}
		testsOfStage[stage] = append(testsOfStage[stage], test)
	}

	stages := wordsOfRecipe(t, "test-release")
	for stage, tests := range testsOfStage {
		if !slices.Contains(stages, stage) {
			t.Errorf("make test-release has no stage %s", stage)
		}

		words := wordsOfRecipe(t, stage)
		for _, test := range tests {
			if !slices.Contains(words, test) {
				t.Errorf("make %s does not run %s", stage, test)
			}
		}
	}
}

// wordsOfRecipe returns the words of the commands that make would run for a target, without the
// patterns of tests that these skip.
func wordsOfRecipe(t *testing.T, target string) []string {
	t.Helper()
	cmd := need.Command(t, "make", "-C", "../..", "--dry-run", target, "STAGES=")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}

	commands := regexp.MustCompile(`-skip \S+`).ReplaceAllString(string(out), "")
	return regexp.MustCompile(`[\w-]+`).FindAllString(commands, -1)
}

// directoriesOfTests returns, by the name of a test, the directories that declare it.
func directoriesOfTests(t *testing.T) map[string][]string {
	t.Helper()
	root := os.DirFS("../..")
	declaration := regexp.MustCompile(`\nfunc (Test\w+)\(`)

	directories := map[string][]string{}
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if name == "bin" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, "_test.go") {
			return err
		}

		source, err := fs.ReadFile(root, name)
		for _, match := range declaration.FindAllStringSubmatch(string(source), -1) {
			directories[match[1]] = append(directories[match[1]], path.Dir(name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return directories
}
