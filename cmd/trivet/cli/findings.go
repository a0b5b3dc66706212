package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"trivet/node/health"
)

// errFindings makes the command fail after a failed check has been printed.
var errFindings = errors.New("some checks failed; see above")

// PrintFindings prints the results of health checks and returns an error if any of them failed.
func (c *Invocation) PrintFindings(findings []health.Result) error {
	if err := c.Print(findings, func(w io.Writer) { findingsText(w, findings) }); err != nil {
		return err
	}
	if slices.ContainsFunc(findings, func(f health.Result) bool {
		return f.Status == health.Fail
	}) {
		return errFindings
	}
	return nil
}

func findingsText(w io.Writer, findings []health.Result) {
	for _, f := range findings {
		fmt.Fprintf(w, "%-4s  %s: %s\n", f.Status, f.Subject(), f.Found)
		if f.Advice != "" {
			fmt.Fprintf(w, "      %s\n", f.Advice)
		}
		for _, line := range f.Paste {
			fmt.Fprintf(w, "        %s\n", strings.ReplaceAll(line, "\n", "\n        "))
		}
	}
}
