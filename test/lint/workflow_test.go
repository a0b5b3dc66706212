package lint

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"trivet/internal/testkit/need"
)

// TestWorkflowsNameTheirRunnerAndShareTheirGo keeps a workflow from changing its system unseen, or from testing with
// another Go than a release has.
func TestWorkflowsNameTheirRunnerAndShareTheirGo(t *testing.T) {
	t.Parallel()
	const shared = "go-version-file: .github/.go-version"
	ownChoice := regexp.MustCompile(`runs-on:.*latest|go-version:|golang:`)

	version, err := os.ReadFile("../../.github/.go-version")
	if err != nil || !regexp.MustCompile(`^1\.\d+\n$`).Match(version) {
		t.Errorf(".go-version has %q (%v), want a version such as 1.27", version, err)
	}

	workflows, _ := filepath.Glob("../../.github/workflows/*") // the pattern is valid
	for _, name := range workflows {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if found := ownChoice.Find(text); found != nil || !bytes.Contains(text, []byte(shared)) {
			t.Errorf("%s has %q, want a fixed runner and %q", name, found, shared)
		}
	}
}

// TestWorkflows checks GitHub's workflows with actionlint, which gives their commands to ShellCheck.
func TestWorkflows(t *testing.T) {
	t.Parallel()
	workflows, _ := filepath.Glob("../../.github/workflows/*") // the pattern is valid
	if len(workflows) == 0 {
		t.Fatal("found no workflows")
	}

	scripts := []string{"../../packaging/build", "../../packaging/check-go", "../../packaging/publish", "../../packaging/stamp",
		"../cluster/testdata/guest/build", "../../internal/feature/switchover/cmd/switch.sh"}
	for linter, files := range map[string][]string{"actionlint": workflows, "shellcheck": scripts} {
		t.Run(linter, func(t *testing.T) {
			if out, err := need.Command(t, linter, files...).CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
