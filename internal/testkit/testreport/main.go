// Testreport runs a command that runs go test -json, prints the results as go test does, and ends
// with the list of skipped tests.
//
//	testreport [-allow FILE] [-record FILE] COMMAND [ARGUMENT...]
//
// Output that is not an event of go test is passed on, so COMMAND may be make. With -allow, a
// skipped test that FILE does not name fails the run. FILE has a package and a test on each line,
// such as "trivet/test/bench TestBenchSQL"; # starts a comment. -record writes the skipped tests
// in the same form, so that a later run can make up for them.
//
// Unless TMPDIR is set, the command keeps its temporary files in memory if enough is free.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
)

func main() {
	allow := flag.String("allow", "", "file that names the only tests that may be skipped")
	record := flag.String("record", "", "file to write the skipped tests to")
	flag.Parse()
	if flag.NArg() == 0 {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(flag.Args(), *allow, *record, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(1)
	}
}

func run(command []string, allowFile, recordFile string, out io.Writer) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	if os.Getenv("TMPDIR") == "" && hasSpace(memoryDir) {
		cmd.Env = append(os.Environ(), "TMPDIR="+memoryDir)
	}
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := newReport(out)
	stop := r.showProgress(os.Stderr)
	err = errors.Join(r.read(events), cmd.Wait())
	stop()
	r.summarize()
	if r.failed.Load() > 0 {
		err = errors.Join(err, errors.New("tests failed"))
	}
	if allowFile != "" {
		err = errors.Join(err, checkSkips(r.skips, allowFile))
	}
	if recordFile != "" {
		err = errors.Join(err, recordSkips(r.skips, recordFile))
	}
	return err
}

// memoryDir is faster than a disk, where every node begins by writing 64 MB. The tests of
// durability bring their own disk.
const memoryDir = "/dev/shm"

// hasSpace reports whether dir can hold the files of the tests, programs among them.
func hasSpace(dir string) bool {
	const needed, readOnly, noExec = 8e9, 1, 8
	var fs syscall.Statfs_t
	return syscall.Statfs(dir, &fs) == nil && fs.Flags&(readOnly|noExec) == 0 &&
		float64(fs.Bavail)*float64(fs.Bsize) > needed
}
