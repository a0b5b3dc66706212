// Testreport runs a command that runs go test -json, prints the results as go test does, and ends
// with the list of skipped tests.
//
//	testreport [-v] [-allow FILE] [-record FILE] [-times FILE] COMMAND [ARGUMENT...]
//
// Output that is not an event of go test is passed on. With -allow, a
// skipped test that FILE does not name fails the run. FILE has a package and a test on each line,
// such as "trivet/test/bench TestBenchSQL"; # starts a comment. -record writes the skipped tests
// in the same form, so that a later run can make up for them. -times appends the seconds, the
// package and the name of each test. A run without any test fails.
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

// options are the flags of the command. An empty file name switches its feature off.
type options struct {
	allowFile  string
	recordFile string
	timesFile  string
	verbose    bool
}

func main() {
	var o options
	flag.StringVar(&o.allowFile, "allow", "", "file that names the only tests that may be skipped")
	flag.StringVar(&o.recordFile, "record", "", "file to write the skipped tests to")
	flag.StringVar(&o.timesFile, "times", "", "file to append the duration of each test to")
	flag.BoolVar(&o.verbose, "v", false, "print the output of all tests as it comes")
	flag.Parse()
	if flag.NArg() == 0 {
		flag.Usage()
		os.Exit(2)
	}

	if err := run(flag.Args(), o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(1)
	}
}

func run(command []string, o options, out io.Writer) error {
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

	r := newReport(out, o.verbose)
	stop := r.showProgress(os.Stderr)
	err = errors.Join(r.read(events), cmd.Wait())
	stop()

	r.summarize()
	return errors.Join(err, conclude(r, o))
}

// conclude writes the files that the options name, and returns the reasons why the run has failed.
func conclude(r *report, o options) error {
	var errs []error
	if r.failed.Load() > 0 {
		errs = append(errs, errors.New("tests failed"))
	} else if r.passed.Load() == 0 && len(r.skips) == 0 {
		errs = append(errs, errors.New("no test ran"))
	}

	if o.allowFile != "" {
		errs = append(errs, checkSkips(r.skips, o.allowFile))
	}
	if o.recordFile != "" {
		errs = append(errs, recordSkips(r.skips, o.recordFile))
	}
	if o.timesFile != "" {
		errs = append(errs, r.times.appendTo(o.timesFile))
	}
	return errors.Join(errs...)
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
