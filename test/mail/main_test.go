// Package mail tests receiving, sending, filtering and reading mail.
package mail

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

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }
