package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/cmd/trivet/cli"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// A read of a pipe takes no notice of the command's context.
func TestBlockedCommandEndsOnSignal(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()

			pipe := filepath.Join(dir, "message")
			if err := syscall.Mkfifo(pipe, 0o600); err != nil {
				t.Fatal(err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()

			cmd := exec.CommandContext(ctx, "trivet", "check", "message", pipe)
			var stderr strings.Builder
			cmd.Stderr = &stderr

			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}

			await.Success(t, "the command to open the pipe", func() error {
				writer, err := os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0)
				if err == nil {
					t.Cleanup(func() { writer.Close() })
				}
				return err
			})

			if err := cmd.Process.Signal(signal); err != nil {
				t.Fatal(err)
			}

			_ = cmd.Wait()
			if cmd.ProcessState.ExitCode() != cli.ExitFailed ||
				!strings.Contains(stderr.String(), "stopped by a signal") {
				t.Errorf("%v: %s, want exit status 1 and \"stopped by a signal\"", cmd.ProcessState, &stderr)
			}
		})
	}
}

func TestLockedFileIsNamed(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	dir := filepath.Join(t.TempDir(), "data")

	out, err := exec.Command("trivet", "setup", "admin@example.org", "--data", dir).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	file := filepath.Join(dir, "state", "mail.db")
	holder, err := sqlite.OpenConn(file, sqlite.OpenReadWrite)
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close()

	for _, sql := range []string{"PRAGMA locking_mode=EXCLUSIVE", "BEGIN EXCLUSIVE"} {
		if err := sqlitex.ExecuteTransient(holder, sql, nil); err != nil {
			t.Fatal(err)
		}
	}

	out, err = exec.Command("trivet", "verify", "--data", dir).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "locked ("+file) {
		t.Errorf("%v: %s, want an error that names the locked file %s", err, out, file)
	}
}
