package test

import (
	"os"
	"testing"

	"trivet/test/internal/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }
