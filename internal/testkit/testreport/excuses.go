package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// excuse allows a test and its subtests to fail.
type excuse struct {
	test   string // package and name
	reason string
}

// readExcuses reads the lines "PACKAGE TEST # REASON" of a file. The module in dir must declare each test.
func readExcuses(file, dir string) (excuses []excuse, _ error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	for i, line := range strings.Split(string(text), "\n") {
		entry, reason, _ := strings.Cut(line, "#")
		words, reason := strings.Fields(entry), strings.TrimSpace(reason)
		if len(words) == 0 {
			continue
		}
		if len(words) != 2 || reason == "" {
			return nil, fmt.Errorf(`%s:%d: want "PACKAGE TEST # REASON"`, file, i+1)
		}

		if err := findTest(dir, words[0], words[1]); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
		}
		excuses = append(excuses, excuse{strings.Join(words, " "), reason})
	}
	return excuses, nil
}

// findTest returns an error unless a package of the module in dir declares the test, or its top-level test.
func findTest(dir, pkg, test string) error {
	function, _, _ := strings.Cut(test, "/")
	folder, inModule := strings.CutPrefix(pkg, "trivet/")
	if !inModule {
		return fmt.Errorf("%s is no import path such as trivet/test/mail", pkg)
	}

	files, err := filepath.Glob(filepath.Join(dir, folder, "*_test.go"))
	if err != nil {
		return err
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if strings.HasPrefix(function, "Test") && strings.Contains(string(source), "\nfunc "+function+"(") {
			return nil
		}
	}
	return fmt.Errorf("%s has no test %s", pkg, function)
}

// isWithin reports whether test is outer or one of its subtests.
func isWithin(test, outer string) bool { return strings.HasPrefix(test+"/", outer+"/") }

// isExcused reports whether a test may fail: it is listed, or a listed subtest has made it fail.
// Its other subtests are judged by themselves.
func (r *report) isExcused(test string) bool {
	return slices.ContainsFunc(r.excuses, func(e excuse) bool {
		return isWithin(test, e.test) || isWithin(e.test, test) && r.outcomes[e.test] == "fail"
	})
}

// listExcuses returns the outcome and the reason of each listed test that has run.
func (r *report) listExcuses() (list string) {
	for _, e := range r.excuses {
		if outcome := r.outcomes[e.test]; outcome != "" {
			list += fmt.Sprintf("  %s: %s # %s\n", outcome, e.test, e.reason)
		}
	}
	return list
}

// checkSubtests returns an error if a test has run without a subtest that is listed for it.
func (r *report) checkSubtests() error {
	for _, e := range r.excuses {
		pkg, name, _ := strings.Cut(e.test, " ")
		function, _, _ := strings.Cut(name, "/")
		outcome := r.outcomes[pkg+" "+function]
		if (outcome == "pass" || outcome == "fail") && r.outcomes[e.test] == "" {
			return fmt.Errorf("%s may fail, but no such subtest ran: correct its line, or run all of %s", e.test, function)
		}
	}
	return nil
}
