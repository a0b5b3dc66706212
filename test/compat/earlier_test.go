package compat

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// earlierCommits returns the commits to upgrade from: the last release, or those in
// TRIVET_UPGRADE_FROM, where "older" stands for all other releases.
func earlierCommits(t *testing.T) (commits []string) {
	last := len(releases) - 1
	switch from := strings.TrimSpace(os.Getenv("TRIVET_UPGRADE_FROM")); from {
	case "":
		commits = []string{releases[last].commit}
	case "older":
		for _, r := range releases[:last] {
			commits = append(commits, r.commit)
		}
	default:
		commits = strings.Fields(from)
	}

	if len(commits) > 1 && os.Getenv("TRIVET_OLD_BINARY") != "" {
		t.Fatalf("TRIVET_OLD_BINARY is one binary, but TRIVET_UPGRADE_FROM names %v", commits)
	}
	return commits
}

// earlierSource returns a directory with the source of a commit.
func earlierSource(t *testing.T, commit string) string {
	t.Helper()
	need.FullRun(t)
	if need.Command(t, "git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		need.Missing(t, "the Git history", "git fetch --unshallow")
	}

	dir := t.TempDir()
	if err := harness.Run(t, "../earlier/checkout", commit, dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// building is locked during a build, so that the next one finds its packages in the cache.
var building sync.Mutex

// earlierBinary builds a commit, unless TRIVET_OLD_BINARY names its binary.
func earlierBinary(t *testing.T, commit string) string {
	t.Helper()
	if given := os.Getenv("TRIVET_OLD_BINARY"); given != "" {
		return given
	}

	dir := earlierSource(t, commit)
	toolchain, err := need.Command(t, "../earlier/toolchain", commit).Output()
	if err != nil {
		t.Fatal(err)
	}

	binary := filepath.Join(dir, "earlier-trivet")
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", binary, "./cmd/trivet")
	build.Dir = dir
	build.Env = append(build.Environ(), "CGO_ENABLED=0", "GOGC=400", "GOTOOLCHAIN="+strings.TrimSpace(string(toolchain)))

	building.Lock()
	defer building.Unlock()
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v %s", commit, err, out)
	}
	return binary
}

// version is the output of `trivet version`.
type version struct {
	Version string
	Level   int // 0 for the first release, which prints none
}

func versionOf(t *testing.T, binary string) (v version) {
	t.Helper()
	out, err := need.Command(t, binary, "version", "--json").Output()
	if err != nil || json.Unmarshal(out, &v) != nil {
		t.Fatalf("%s version: %v: %s", binary, err, out)
	}
	return v
}
