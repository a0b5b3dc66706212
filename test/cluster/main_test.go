// Package cluster tests replication, faults, backups and the operation of nodes.
package cluster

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
