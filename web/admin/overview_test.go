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
