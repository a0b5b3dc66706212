// Package compat tests that what earlier releases stored and promised still works.
package compat

import (
	"os"
	"testing"

	"trivet/test/internal/harness"
)

const (
	domain   = harness.Domain
	password = harness.Password
	patience = harness.Patience
)

func TestMain(m *testing.M) {
	status := harness.Main(m)
	for _, r := range releases {
		os.RemoveAll(r.backups)
	}
	os.Exit(status)
}
