package cluster

import (
	"os"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestPausedSchedulesKeepTheirValues(t *testing.T) {
	t.Parallel()
	n, shelf, work := harness.Office{Node: harness.NewNode(t)}, t.TempDir(), t.TempDir()
	schedule := "backup schedule " + shelf + " --every 12h0m0s --days 90 --weeks 0 --months 84 --rate 5242880 --verify-days 10"
	drills := "backup restore-test --every 168h0m0s --work " + work
	n.Run(schedule)
	n.Run(drills)

	n.Run("backup schedule --off")
	n.Has(string(n.Plain("backup", "status")), "to resume", "trivet "+schedule+"\n")
	n.Has(n.Visitor("admin@"+domain).Get("/admin/backups"), `name="where" required value="`+shelf+`"`,
		`name="hours" min="1" required value="12"`, `name="days" min="0" value="90"`, `name="months" min="0" value="84"`)

	n.Run(schedule)
	backup := n.BackUp(shelf).ID
	n.Stop()
	n.Must(os.RemoveAll(n.Data))
	n.Run("restore " + shelf + " --at " + backup)
	n.Start()
	defer n.Stop()

	for _, step := range []string{schedule, drills} {
		n.Run("waiting", `"trivet `+step+`"`)
		n.Run(step)
	}
	if waiting := strings.TrimSpace(n.Run("waiting")); waiting != "[]" {
		t.Errorf("%s still waits, want nothing", waiting)
	}
}
