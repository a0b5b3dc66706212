// Package need skips a test whose prerequisite is missing, with a message that says how to
// provide it. `make test` lists these messages at its end, and CI fails on a skip that
// .ci/skips does not allow.
package need

import (
	"os"
	"os/exec"
	"testing"
)

// DebianPython is the interpreter that sees Debian's python3-* packages.
const DebianPython = "/usr/bin/python3"

// debianPackages names the package of each program that has another name than its package.
var debianPackages = map[string]string{
	"/usr/lib/dovecot/lmtp": "dovecot-lmtpd",
	"/usr/lib/dovecot/pop3": "dovecot-pop3d",
	"/usr/lib/dovecot/imap": "dovecot-imapd",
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
	"node":                  "nodejs",
	"offlineimap":           "offlineimap3",
	"pgbench":               "postgresql",
	"pg_virtualenv":         "postgresql",
	"promtool":              "prometheus",
	"psql":                  "postgresql-client",
	"script":                "bsdutils",
	"smtp-sink":             "postfix",
	"systemd-analyze":       "systemd",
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
	path, err := exec.LookPath(name)
	if err != nil {
		debian, ok := debianPackages[name]
		if !ok {
			debian = name
		}
		Package(t, name, debian)
	}
	return path
}

// PythonModules skips the test unless DebianPython can import all of these modules. Each must
// be in the package python3-MODULE.
func PythonModules(t testing.TB, modules ...string) {
	t.Helper()
	for _, module := range modules {
		if exec.Command(DebianPython, "-c", "import "+module).Run() != nil {
			Package(t, "Python's "+module, "python3-"+module)
		}
	}
}

// Root skips the test unless it runs as root.
func Root(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		Missing(t, "root", "run the tests as root")
	}
}

// Kernel skips the test if err, the result of trying a feature of the kernel, is not nil.
func Kernel(t testing.TB, feature string, err error) {
	t.Helper()
	if err != nil {
		t.Log(err)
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

// FullRun skips a slow test under go test -short, which `make check` uses.
func FullRun(t testing.TB) {
	t.Helper()
	if testing.Short() {
		Missing(t, "a full run", "make test")
	}
}
