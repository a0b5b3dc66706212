// Package web tests the pages, logins, calendars and contacts.
package web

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
