// Package compat tests that what any release stored opens, and that what the last release promised still works.
package compat

import (
	"log"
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
	var err error
	if built.dir, err = os.MkdirTemp("", "trivet-earlier-"); err != nil {
		log.Fatal(err)
	}

	status := harness.Main(m)
	os.RemoveAll(built.dir)
	os.Exit(status)
}
