package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/node/replica"
)

// A node that is killed at a commit has what it acknowledged when it starts again.
func TestKilledAtACommit(t *testing.T) {
	t.Parallel()
	need.FullRun(t)

	dir := t.TempDir() + "/data"
	run := func(failpoint string, args ...string) (string, error) {
		cmd := exec.Command("trivet", append(args, "--data="+dir)...) // TestMain put it on the PATH
		cmd.Env = append(os.Environ(), replica.FailpointVariable+"="+failpoint)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	if out, err := run("", "setup", "admin@example.org"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	out, err := run("raft.append.after=kill@1", "serve", "--listen=imap=127.0.0.1:0")
	var killed *exec.ExitError
	if !errors.As(err, &killed) || killed.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("not killed: %v: %s", err, out)
	}
	if out, err := run("", "verify"); err != nil || !strings.Contains(out, "problems  none") {
		t.Errorf("%v: %s, want it to contain problems  none", err, out)
	}
}
