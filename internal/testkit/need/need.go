// Package need skips a test whose prerequisite is missing, with a message that says how to
// provide it. A run by make lists these messages at its end, and CI fails on a skip that
// .ci/skips does not allow.
//
// Under go test -short, which `make test` uses, outside programs and root count as missing, so
// that the result does not depend on the machine.
package need

import (
	"cmp"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// DebianPython is the interpreter that sees Debian's python3-* packages.
const DebianPython = "/usr/bin/python3"

// debianPackages names the package of each program that has another name than its package.
var debianPackages = map[string]string{
	"/usr/lib/dovecot/lmtp": "dovecot-lmtpd",
	"/usr/lib/dovecot/pop3": "dovecot-pop3d",
	"/usr/lib/dovecot/imap": "dovecot-imapd",
	"soffice":               "libreoffice-calc-nogui",
	"clamd":                 "clamav-daemon",
	"dokuwiki-addsite":      "dokuwiki",
	"sieve-test":            "dovecot-sieve",
	"dovecot":               "dovecot-imapd",
	"getmail":               "getmail6",
	"h2load":                "nghttp2-client",
	"ip":                    "iproute2",
	"javac":                 "default-jdk-headless",
	"knotd":                 "knot",
	"mbsync":                "isync",
	"mkfs.ext4":             "e2fsprogs",
	"named-checkzone":       "bind9-utils",
	"offlineimap":           "offlineimap3",
	"pgbench":               "postgresql",
	"promtool":              "prometheus",
	"psql":                  "postgresql-client",
	"script":                "bsdutils",
	"smtp-sink":             "postfix",
	"tc":                    "iproute2",
	"pg_restore":            "postgresql-client",
	"pg_dump":               "postgresql-client",
	"dbus-run-session":      "dbus-daemon",
	"systemd-analyze":       "systemd",
}

// otherSources says how to get the programs that Debian does not have.
var otherSources = map[string]string{
	"actionlint": "go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12",
	"node":       "install Node.js 26",
	"npm":        "install Node.js 26",
	"rqlited":    "set TRIVET_BENCH_RQLITED to rqlite's server",
	"versitygw":  "go install github.com/versity/versitygw/cmd/versitygw@v1.12.0",
}

// Missing skips the test because it lacks what; remedy says how to provide it.
func Missing(t testing.TB, what, remedy string) {
	t.Helper()
	t.Skipf("needs %s: %s", what, remedy)
}

// Package skips the test because it lacks what, which these Debian packages contain.
func Package(t testing.TB, what, packages string) {
	t.Helper()
	Missing(t, what, "apt-get install "+packages)
}

// Program returns the path of an installed program, or skips the test.
func Program(t testing.TB, name string) string {
	t.Helper()
	FullRun(t)
	path, err := exec.LookPath(name)
	if err != nil {
		install := "apt-get install " + cmp.Or(debianPackages[name], filepath.Base(name))
		Missing(t, name, cmp.Or(otherSources[name], install))
	}
	return path
}

// Command is [exec.Command] for a program outside this project. It skips the test if the program
// is not installed. Tests start such programs in no other way.
func Command(t testing.TB, name string, args ...string) *exec.Cmd {
	t.Helper()
	return CommandContext(context.Background(), t, name, args...)
}

// CommandContext is like [Command], but kills the program when ctx is done.
func CommandContext(ctx context.Context, t testing.TB, name string, args ...string) *exec.Cmd {
	t.Helper()
	Program(t, name)
	return exec.CommandContext(ctx, name, args...)
}

// PythonModules skips the test unless DebianPython can import all of these modules. Each must
// be in the package python3-MODULE.
func PythonModules(t testing.TB, modules ...string) {
	t.Helper()
	for _, module := range modules {
		if Command(t, DebianPython, "-c", "import "+module).Run() != nil {
			Package(t, "Python's "+module, "python3-"+module)
		}
	}
}

// Linux skips the test on other systems.
func Linux(t testing.TB) {
	t.Helper()
	if runtime.GOOS != "linux" {
		Missing(t, "Linux", "run the tests in a virtual machine or a container")
	}
}

// Loopback skips the test unless a server can listen at ip. Linux has all of 127/8, and macOS only 127.0.0.1.
func Loopback(t testing.TB, ip string) {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	if err != nil {
		t.Log(err)
		Missing(t, "the address "+ip, "use Linux, or on macOS run: sudo ifconfig lo0 alias "+ip)
	}
	listener.Close()
}

// Root skips the test unless it runs as root on Linux.
func Root(t testing.TB) {
	t.Helper()
	Linux(t)
	FullRun(t)
	if os.Geteuid() != 0 {
		Missing(t, "root", "run the tests as root")
	}
}

// Kernel skips the test if err, the result of trying a feature of the kernel, is not nil.
func Kernel(t testing.TB, feature string, err error) {
	t.Helper()
	if err != nil {
		t.Log(err)
		Linux(t)
		Missing(t, feature, "run the tests as root on a Linux that allows it")
	}
}

// Variable returns the environment variable that enables an optional test, or skips the test.
// command runs the test with the variable set.
func Variable(t testing.TB, name, command string) string {
	t.Helper()
	value := os.Getenv(name)
	if value == "" {
		Missing(t, name, command)
	}
	return value
}

// IsLong reports whether TRIVET_LONG is set, as the targets of test/long.mk do. Tests then use
// larger sizes.
func IsLong() bool { return os.Getenv("TRIVET_LONG") != "" }

// Long skips a test that is too slow or too large for CI, unless [IsLong]. command runs the test.
// test/deferred.txt must name its stage of `make test-release`.
func Long(t testing.TB, command string) {
	t.Helper()
	Variable(t, "TRIVET_LONG", command)
}

// FullRun skips a slow test under go test -short, which `make test` uses.
func FullRun(t testing.TB) {
	t.Helper()
	if testing.Short() {
		Missing(t, "a full run", "make test-all")
	}
}
