package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

// The systemd unit restarts a node that cannot start, without limit.
func TestServiceRestartsWithoutLimit(t *testing.T) {
	text, err := os.ReadFile("dist/trivet.service")
	if err != nil {
		t.Fatal(err)
	}

	lines := strings.Split(string(text), "\n")
	for _, want := range []string{"StartLimitIntervalSec=0", "Restart=always",
		"TimeoutStartSec=infinity", "Wants=network-online.target", "OOMPolicy=continue"} {
		if !slices.Contains(lines, want) {
			t.Errorf("the unit does not say %s", want)
		}
	}

	for _, line := range lines { // a unit whose dependency fails is not started again
		if strings.HasPrefix(line, "Requires") || strings.HasPrefix(line, "BindsTo") ||
			strings.HasPrefix(line, "Requisite") {
			t.Errorf("%s: nobody starts the service when that comes late", line)
		}
	}

	need.Program(t, "systemd-analyze")
	unit := filepath.Join(t.TempDir(), "trivet.service")
	if err := os.WriteFile(unit, []byte(strings.ReplaceAll(string(text), "@BINARY@", "/bin/true")),
		0o600); err != nil {
		t.Fatal(err)
	}

	out, err := need.Command(t, "systemd-analyze", "verify", unit).CombinedOutput()
	for line := range strings.Lines(string(out)) {
		newer := slices.ContainsFunc([]string{"WantsMountsFor", "RestartSteps",
			"RestartMaxDelaySec"}, func(key string) bool {
			return strings.Contains(line, "Unknown key '"+key)
		})
		if strings.HasPrefix(line, unit) && !newer {
			t.Errorf("got %v, want no complaint about the unit", line)
		}
	}

	if err != nil {
		t.Errorf("systemd-analyze: %v\n%s", err, out)
	}
}
