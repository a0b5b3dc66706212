// Package sql tests the databases and mail by SQL.
package sql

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
