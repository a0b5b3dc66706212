package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// registration matches a row of the table in CONTRIBUTING.md: a file, a line to add, and the start of
// the line before which it goes.
var registration = regexp.MustCompile("(?m)^\\| `(\\S+\\.go)` \\| `(.+)` \\| `(.+)` \\|$")

// buildWithNotes builds Trivet with only those lines added.
func buildWithNotes(t *testing.T) (binary string) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	const root = "../../"
	guide, err := os.ReadFile(root + "CONTRIBUTING.md")
	must(err)
	dir, replaced := t.TempDir(), map[string]string{}
	for _, row := range registration.FindAllStringSubmatch(string(guide), -1) {
		file, line, before := root+row[1], row[2], "\t"+row[3]
		source, err := os.ReadFile(cmp.Or(replaced[file], file))
		if !strings.Contains(string(source), before) {
			t.Fatalf("%s has no line %q (%v)", file, before, err)
		}
		replaced[file] = filepath.Join(dir, filepath.Base(file))
		must(os.WriteFile(replaced[file], []byte(strings.Replace(string(source), before, line+"\n"+before, 1)), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	must(err, os.WriteFile(dir+"/overlay.json", overlay, 0o600))
	binary = dir + "/trivet"
	build := exec.Command("go", "build", "-overlay", dir+"/overlay.json", "-o", binary, "trivet/cmd/trivet")
	build.Env = append(os.Environ(), "GOGC=400")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}

// TestToyFeature is not parallel, because its build would starve the nodes of other tests.
func TestToyFeature(t *testing.T) {
	need.FullRun(t)
	const ann = "ann@" + domain
	n := harness.SetUpWith(t, buildWithNotes(t), t.TempDir())
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(password, "account", "add", ann, "--password-stdin")
	n.Command("", "note", ann, "milk")
	n.Caller(t).Enter("ann", password).Until("/notes", "milk: filed")

	backups := t.TempDir()
	n.BackUp(backups)
	harness.WantAll(t, string(n.Command("", "restore", backups, "--account", ann, "--to", "admin@"+domain)),
		"milk", "write it again")
	n.Command("", "account", "remove", ann)
	n.Command("", "account", "restore", ann)
	harness.WantAll(t, string(n.Command("", "account", "lock", ann)), "milk")
}
