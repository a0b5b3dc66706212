package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// report turns events into text, and counts them.
type report struct {
	out     io.Writer
	verbose bool
	// running has the output so far of each unfinished test, by package and test. The test "" is
	// the package itself.
	running        map[string]map[string][]string
	passed, failed atomic.Int64
	skips          []skip
	times          times
}

func newReport(out io.Writer, verbose bool) *report {
	return &report{out: out, verbose: verbose, running: map[string]map[string][]string{}, times: times{}}
}

// read handles all events of in, and copies its other lines.
func (r *report) read(in io.Reader) error {
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadString('\n')
		var e event
		if json.Unmarshal([]byte(line), &e) == nil && e.Action != "" {
			r.handle(e)
		} else {
			fmt.Fprint(r.out, line)
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (r *report) handle(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "output":
		if r.verbose {
			fmt.Fprint(r.out, e.Output)
		}
		if r.running[e.Package] == nil {
			r.running[e.Package] = map[string][]string{}
		}
		if !strings.HasPrefix(e.Output, "=== ") && e.Output != "PASS\n" {
			r.running[e.Package][e.Test] = append(r.running[e.Package][e.Test], e.Output)
		}
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
	}
}

func (r *report) endTest(e event) {
	output := r.running[e.Package][e.Test]
	delete(r.running[e.Package], e.Test)
	r.times.add(e)

	switch e.Action {
	case "pass":
		r.passed.Add(1)
	case "fail":
		r.failed.Add(1)
	case "skip":
		r.skips = append(r.skips, skip{test: e.Package + " " + e.Test, reason: skipReason(output)})
	}

	if e.Action == "fail" || slices.ContainsFunc(output, isRuntimeReport) {
		r.show(output...)
	}
}

// isRuntimeReport reports whether a line begins the report of a data race or a crash. go test files those
// under whichever test wrote last, even if it has passed.
func isRuntimeReport(line string) bool {
	return line == "WARNING: DATA RACE\n" || strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
}

func (r *report) endPackage(e event) {
	tests := r.running[e.Package]
	delete(r.running, e.Package)
	switch own := tests[""]; {
	case e.Action == "pass" && len(own) > 0:
		r.show(own[len(own)-1])
	case e.Action == "fail":
		// A panic or a timeout is in the output of a test that never ended.
		names := slices.Sorted(maps.Keys(tests))
		for _, name := range slices.Backward(names) {
			r.show(tests[name]...)
		}
	}
}

// show prints output that was held back. A verbose report has printed it already.
func (r *report) show(lines ...string) {
	if !r.verbose {
		fmt.Fprint(r.out, strings.Join(lines, ""))
	}
}

// showProgress prints the counts at intervals until stop is called: the compiler and a package's
// tests can be silent for minutes. A verbose report omits them, because they would break up the
// tables of a benchmark.
func (r *report) showProgress(out io.Writer) (stop func()) {
	if r.verbose {
		return func() {}
	}

	start := time.Now()
	ticks := time.Tick(20 * time.Second)
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-done:
				return
			case <-ticks:
				fmt.Fprintf(out, "... %s: %d passed, %d failed\n",
					time.Since(start).Round(time.Second), r.passed.Load(), r.failed.Load())
			}
		}
	}()
	return func() { done <- struct{}{} }
}

func (r *report) summarize() {
	if len(r.skips) > 0 {
		fmt.Fprintf(r.out, "\nSkipped:\n%s", listSkips(r.skips))
	}
	fmt.Fprintf(r.out, "\n%d passed, %d failed, %d skipped\n",
		r.passed.Load(), r.failed.Load(), len(r.skips))
}
