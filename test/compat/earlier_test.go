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

// built has the binaries of earlier commits that this run has built. Its lock is held during a build, so
// that the next one finds its packages in the cache.
var built struct {
	sync.Mutex
	dir string // TestMain makes and removes it
}

// earlierBinary returns the binary of a commit. It builds one, unless `make bin/trivet-COMMIT` has
// done so, or TRIVET_OLD_BINARY names that of the last release.
func earlierBinary(t *testing.T, commit string) string {
	t.Helper()
	need.FullRun(t)
	if given := os.Getenv("TRIVET_OLD_BINARY"); given != "" && commit == lastRelease.commit {
		return given
	}

	bin, err := filepath.Abs("../../bin")
	if err != nil {
		t.Fatal(err)
	}

	built.Lock()
	defer built.Unlock()
	for _, dir := range []string{bin, built.dir} {
		binary := filepath.Join(dir, "trivet-"+commit)
		if _, err := os.Stat(binary); err == nil {
			return binary
		}
	}

	binary := filepath.Join(built.dir, "trivet-"+commit)
	buildCommit(t, commit, binary)
	return binary
}

// buildCommit uses the Makefile's flags, so that unchanged packages come from the cache.
func buildCommit(t *testing.T, commit, binary string) {
	t.Helper()
	source := earlierSource(t, commit)
	toolchain, err := need.Command(t, "../earlier/toolchain", commit).Output()
	if err != nil {
		t.Fatal(err)
	}

	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false",
		"-ldflags=-s -w", "-o", binary, "./cmd/trivet")
	build.Dir = source
	build.Env = append(build.Environ(), "CGO_ENABLED=0", "GOGC=400", "GOTOOLCHAIN="+strings.TrimSpace(string(toolchain)))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v %s", commit, err, out)
	}
}

// version is the output of `trivet version`.
type version struct {
	Version string
	Level   int // 0 for 0.0.1, which prints none
}

func versionOf(t *testing.T, binary string) (v version) {
	t.Helper()
	out, err := need.Command(t, binary, "version", "--json").Output()
	if err != nil || json.Unmarshal(out, &v) != nil {
		t.Fatalf("%s version: %v: %s", binary, err, out)
	}
	return v
}
