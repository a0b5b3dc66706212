package lint

import (
	"path/filepath"
	"testing"

	"trivet/internal/testkit/need"
)

// TestWorkflows checks GitHub's workflows with actionlint, which gives their commands to ShellCheck.
func TestWorkflows(t *testing.T) {
	t.Parallel()
	workflows, _ := filepath.Glob("../../.github/workflows/*") // the pattern is valid
	if len(workflows) == 0 {
		t.Fatal("found no workflows")
	}

	scripts := []string{"../../packaging/build", "../../packaging/check-go", "../../packaging/publish", "../../packaging/stamp",
		"../cluster/testdata/guest/build"}
	for linter, files := range map[string][]string{"actionlint": workflows, "shellcheck": scripts} {
		t.Run(linter, func(t *testing.T) {
			if out, err := need.Command(t, linter, files...).CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
