package bench

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"trivet/test/internal/harness"
)

// BenchmarkImport measures files of a usual size, and of ten times that.
func BenchmarkImport(b *testing.B) {
	mail := "From x@y Mon Nov  2 10:00:00 2026\nFrom: x@y.test\nSubject: s%[1]d\n\n" +
		strings.Repeat("A line of the message %[1]d, about as long as the lines of people.\n", 25)
	for _, n := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint("mbox-", n), func(b *testing.B) {
			measureImport(b, "import", "mbox", harness.RepeatedFile(b, "mail", "", mail, n),
				"--account", "admin@test.example")
		})
		b.Run(fmt.Sprint("csv-", 10*n), func(b *testing.B) {
			file := harness.RepeatedFile(b, "t.csv", "name;sum;day\n", "n%d;1.234,50;24.12.2026\n", 10*n)
			measureImport(b, "database", "import", "d", file, "--table", "t", "--dry-run", "--parts")
		})
	}
}

// measureImport reports what a command and its node take, on Linux.
func measureImport(b *testing.B, args ...string) {
	n := harness.SetUp(b, filepath.Join(b.TempDir(), "data"))
	n.Start()
	defer n.Stop()
	n.Command("", "database", "add", "d", "--dialect", "auto", "--owner", "admin@test.example")
	before, cmd := n.CPU(), n.Exec(b.Context(), append(args, "--data", n.Data)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	state := cmd.ProcessState
	b.ReportMetric((n.CPU() - before + state.UserTime() + state.SystemTime()).Seconds(), "cpu-s")
	b.ReportMetric(float64(n.PeakMemory()>>20), "node-MiB")
	b.ReportMetric(float64(state.SysUsage().(*syscall.Rusage).Maxrss>>10), "command-MiB")
}
