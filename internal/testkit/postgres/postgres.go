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
	"trivet/internal/testkit/freeport"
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
	in := install(t)
	return Server{in.bin, in.serve("data", "5432", "-F", "-h", "")}
}

// StartFrom runs the PostgreSQL whose programs are in a directory, on a port of loopback. It returns the URL of
// an empty database.
func StartFrom(t testing.TB, bin string) string {
	t.Helper()
	address := freeport.Addr(t)
	_, password := installFrom(t, bin).serveTCP(address, "-F")
	return connectionURL(address, password)
}

// installation is a temporary directory for servers, with the data of an empty one.
type installation struct {
	t        testing.TB
	bin, dir string
	owner    *syscall.Credential
}

func install(t testing.TB) installation {
	t.Helper()
	need.FullRun(t)
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		need.Package(t, "PostgreSQL", "postgresql")
	}

	return installFrom(t, filepath.Dir(found[0]))
}

func installFrom(t testing.TB, bin string) installation {
	t.Helper()
	dir, owner := makeDirectory(t)
	in := installation{t, bin, dir, owner}
	in.run("initdb", "-D", "data", "-N", "-U", "ann", "-E", "UTF8", "--locale=C.UTF-8")
	return in
}

func (in installation) command(name string, args ...string) *exec.Cmd {
	cmd := need.Command(in.t, filepath.Join(in.bin, name), args...)
	cmd.Dir = in.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: in.owner}
	return cmd
}

func (in installation) run(name string, args ...string) string {
	out, err := in.command(name, args...).CombinedOutput()
	if err != nil {
		in.t.Fatalf("%s: %v\n%s", name, err, out)
	}
	return string(out)
}

// serve runs a server until the test ends, and returns the connection string of its socket.
func (in installation) serve(data, port string, flags ...string) string {
	t := in.t
	server := in.command("postgres", append(flags, "-D", data, "-p", port, "-k", in.dir, "--timezone=UTC", "--jit=off")...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGQUIT)
		_ = server.Wait()
	})

	address := "port=" + port + " user=ann dbname=postgres host=" + in.dir
	await.Success(t, "PostgreSQL accepts connections", func() error {
		conn, err := pgconn.Connect(t.Context(), address)
		if err != nil {
			return err
		}
		return conn.Close(t.Context())
	})
	return address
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
