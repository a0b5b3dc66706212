package admin

import (
	"fmt"
	"strings"
	"testing"
)

func TestOverviewLimitsItsWarnings(t *testing.T) {
	var found []string
	for i := range 100 {
		found = append(found, fmt.Sprintf(`{"status":"warn","texts":{"found":{"args":["trouble %d"]}}}`, i/2))
	}

	b := newBench(t).as("root@example.org")
	b.answers["doctor.quick"] = "[" + strings.Join(found, ",") + "]"

	_, page := b.get("/admin")
	if got := strings.Count(page, "trouble "); got != mostWarnings || !strings.Contains(page, "trouble 9") {
		t.Errorf("%d warnings, want the first %d different ones:\n%s", got, mostWarnings, page)
	}
}

func TestOverviewWarnsOnceOfAMissingResolver(t *testing.T) {
	const lookups = `{"status":"warn","texts":{"found":{"key":"finding.dns-silent","args":["trouble 1"]}}},
		{"status":"warn","texts":{"found":{"key":"finding.unknown","args":["lookup time.example: trouble 2"]}}}`
	const resolver = `,{"status":"fail","texts":{"found":{"args":["trouble 0"]},"advice":{"key":"finding.resolver-advice"}}}`

	for cause, want := range map[string]int{"": 2, resolver: 1} {
		b := newBench(t).as("root@example.org")
		b.answers["doctor.quick"] = "[" + lookups + cause + "]"

		if _, page := b.get("/admin"); strings.Count(page, "trouble ") != want {
			t.Errorf("want %d warnings:\n%s", want, page)
		}
	}
}
