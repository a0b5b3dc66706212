// Testreport runs a command that runs go test -json, prints the results as go test does, and ends
// with the list of skipped tests.
//
//	testreport [-allow FILE] COMMAND [ARGUMENT...]
//
// Output that is not an event of go test is passed on, so COMMAND may be make. With -allow, a
// skipped test that FILE does not name fails the run. FILE has a package and a test on each line,
// such as "trivet/test TestBenchSQL"; # starts a comment.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
)

func main() {
	allow := flag.String("allow", "", "file that names the only tests that may be skipped")
	flag.Parse()
	if flag.NArg() == 0 {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(flag.Args(), *allow, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(1)
	}
}

func run(command []string, allowFile string, out io.Writer) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := newReport(out)
	err = errors.Join(r.read(events), cmd.Wait())
	r.summarize()
	if r.failed > 0 {
		err = errors.Join(err, errors.New("tests failed"))
	}
	if allowFile != "" {
		err = errors.Join(err, checkSkips(r.skips, allowFile))
	}
	return err
}
