// Package bench measures the real binary, and tests it with large states and long loads.
package bench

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
