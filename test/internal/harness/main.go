package harness

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

// Binary is the program under test; Main sets it before any test runs.
var Binary string

// Main runs the tests of an area against the binary that TRIVET_BINARY names, or else builds one.
func Main(m *testing.M) int {
	// The ACME server of the tests is configured by the environment. Its requests are counted, so
	// none is to be repeated by chance.
	os.Setenv("PEBBLE_VA_NOSLEEP", "1")
	os.Setenv("PEBBLE_WFE_NONCEREJECT", "0")

	// The releases' transcripts are in UTC, and browsers and outside clients print local times. A test of
	// another zone sets it for its own programs.
	os.Setenv("TZ", "UTC")
	time.Local = time.UTC

	if Binary = os.Getenv("TRIVET_BINARY"); Binary != "" {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "trivet-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	Binary = filepath.Join(dir, "trivet")
	build := exec.Command("go", "build", "-o", Binary, "trivet/cmd/trivet")
	build.Stdout, build.Stderr = os.Stdout, os.Stderr
	if err := build.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "build trivet:", err)
		return 1
	}
	return m.Run()
}

const (
	Domain   = "test.example"
	Password = "correct horse battery staple"
	// Patience bounds every wait for the server: it is for a machine that is
	// busy with other tests, and no test measures with it.
	Patience = 60 * time.Second
)

// patience returns the limit of a wait whose length depends on the amount of data.
func patience() time.Duration {
	if os.Getenv("TRIVET_LONG") != "" {
		return 15 * Patience
	}
	return Patience
}

// Number is a setting from the environment.
func Number(b testing.TB, name string, usual int) int {
	b.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(usual)))
	if err != nil || n < 1 {
		b.Fatalf("%s is not a positive number", name)
	}
	return n
}

// Size returns usual, or long under the targets of test/long.mk.
func Size(usual, long int) int {
	if need.IsLong() {
		return long
	}
	return usual
}
