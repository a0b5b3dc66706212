package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

// sample runs the tests of testdata/sample that match a pattern, with a list of allowed skips.
func sample(t *testing.T, pattern, allowed string) (string, error) {
	t.Helper()
	file := ""
	if allowed != "" {
		file = filepath.Join(t.TempDir(), "skips")
		if err := os.WriteFile(file, []byte(allowed), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	err := run([]string{"go", "test", "-json", "-vet=off", "-run", pattern, "./testdata/sample"},
		file, "", &out)
	return out.String(), err
}

const samplePackage = "trivet/internal/testkit/testreport/testdata/sample"

func TestSkipsAreListedAtTheEnd(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	out, err := sample(t, "Pass|Skip", "")
	want := "\nSkipped:\n" +
		"  needs no-such-program: apt-get install no-such-program\n" +
		"      " + samplePackage + " TestSkip\n" +
		"  no reason given\n" +
		"      " + samplePackage + " TestSkipPart/part\n" +
		"\n2 passed, 0 failed, 2 skipped\n"
	if err != nil || !strings.HasPrefix(out, "ok  \t"+samplePackage) || !strings.HasSuffix(out, want) {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestUnlistedSkipFails(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	allowed := "# a comment\n" + samplePackage + "  TestSkip # another\n"
	_, err := sample(t, "Skip", allowed)
	if err == nil || !strings.Contains(err.Error(), "TestSkipPart/part") ||
		strings.Contains(err.Error(), "no-such-program") {
		t.Errorf("one skip is not listed: %v", err)
	}
	if _, err := sample(t, "Skip", allowed+samplePackage+" TestSkipPart/part"); err != nil {
		t.Errorf("all skips are listed: %v", err)
	}
}

func TestSkipsAreRecorded(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "bin", "skipped")
	command := strings.Fields("go test -json -vet=off -run Pass|Skip ./testdata/sample")
	if err := run(command, "", file, new(strings.Builder)); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(file)
	if want := samplePackage + " TestSkip\n" + samplePackage + " TestSkipPart/part\n"; string(got) != want {
		t.Errorf("%v:\n%s", err, got)
	}
}

func TestOnlyFailuresShowTheirOutput(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	for test, want := range map[string]string{"Fail": "the cause", "Exit": "last words"} {
		out, err := sample(t, "Pass|"+test, "")
		if err == nil || !strings.Contains(out, want) || strings.Contains(out, "chatter") {
			t.Errorf("Test%s: %v:\n%s", test, err, out)
		}
	}
}

func TestRaceIsShownUnderAPassingTest(t *testing.T) {
	t.Parallel()
	if out, _ := sample(t, "Race", ""); !strings.Contains(out, "DATA RACE") {
		t.Error(out)
	}
}

func TestOtherOutputAndTheStatusArePassedOn(t *testing.T) {
	var out strings.Builder
	err := run([]string{"/bin/sh", "-c", `echo plain; echo '{"a":1}'; exit 3`}, "", "", &out)
	if err == nil || !strings.HasPrefix(out.String(), "plain\n{\"a\":1}\n") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
