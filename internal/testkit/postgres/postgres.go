// Package postgres starts Debian's PostgreSQL for tests that compare Trivet with it.
package postgres

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// Server is a running PostgreSQL that listens only on a socket in its temporary directory.
type Server struct {
	Bin     string // the directory of its programs, such as pg_dump
	Address string // the connection string of an empty database, as the superuser ann
}

// Start runs a server in UTC and the locale C.UTF-8 until the test ends. It skips the test if
// PostgreSQL is not installed.
func Start(t testing.TB) Server {
	t.Helper()
	need.FullRun(t)
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		need.Package(t, "PostgreSQL", "postgresql")
	}
	dir, owner := makeDirectory(t)
	s := Server{filepath.Dir(found[0]), "port=5432 user=ann dbname=postgres host=" + dir}
	command := func(name string, args ...string) *exec.Cmd {
		cmd := need.Command(t, filepath.Join(s.Bin, name), append(args, "-D", "data")...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: owner}
		return cmd
	}
	initdb := command("initdb", "-N", "-U", "ann", "-E", "UTF8", "--locale=C.UTF-8")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	server := command("postgres", "-F", "-h", "", "-p", "5432", "-k", dir, "--timezone=UTC",
		"--jit=off")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGQUIT)
		_ = server.Wait()
	})
	await.Success(t, "PostgreSQL accepts connections", func() error {
		conn, err := pgconn.Connect(t.Context(), s.Address)
		if err != nil {
			return err
		}
		return conn.Close(t.Context())
	})
	return s
}

// makeDirectory returns the server's directory and the user to run it as: nobody in place of root,
// which PostgreSQL refuses, and otherwise nil.
func makeDirectory(t testing.TB) (string, *syscall.Credential) {
	dir, err := os.MkdirTemp("", "postgres") // the parent of t.TempDir is closed to nobody
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if os.Geteuid() != 0 {
		return dir, nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		t.Fatal(err)
	}
	id, _ := strconv.Atoi(nobody.Uid) // it is a number on Linux
	if err := os.Chown(dir, id, id); err != nil {
		t.Fatal(err)
	}
	return dir, &syscall.Credential{Uid: uint32(id), Gid: uint32(id)}
}
