package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/internal/testkit/s3test"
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
	n.Has(string(n.Plain("backup", "status")), "turned off", "90 days, 0 weeks and 84 months")
	n.Has(n.Visitor("admin@"+domain).Get("/admin/backups"), `name="where" required value="`+shelf+`"`,
		`name="hours" min="1" required value="12"`, `name="days" min="0" value="90"`, `name="months" min="0" value="84"`)

	resume := "backup schedule " + shelf
	n.Run(resume)
	backup := n.BackUp(shelf).ID
	n.Stop()
	n.Must(os.RemoveAll(n.Data))
	n.Run("restore " + shelf + " --at " + backup)
	n.Start()
	defer n.Stop()

	for _, step := range []string{resume, drills} {
		n.Run("waiting", `"trivet `+step+`"`)
		n.Run(step)
	}
	n.Run("backup status", `"days":90`, `"months":84`, `"rate":5242880`, `"verify_days":10`)
	if waiting := strings.TrimSpace(n.Run("waiting")); waiting != "[]" {
		t.Errorf("%s still waits, want nothing", waiting)
	}
}

func TestBackupsAreNotPlainUnasked(t *testing.T) {
	t.Parallel()
	n, s3 := harness.Office{Node: harness.NewNode(t)}, s3test.Start(t)
	for _, command := range []string{"backup", "backup schedule"} {
		cmd := n.Exec(t.Context(), append(strings.Fields(command), "s3://shelf/mail", "--data", n.Data)...)
		cmd.Env = append(os.Environ(), s3.Env()...)
		out, err := cmd.CombinedOutput()
		n.Has(fmt.Sprint(err, string(out)), "exit status", "whoever can read the bucket", "--plain")
	}
	n.RunAgainst(s3, "backup s3://shelf/mail --plain")
	n.RunAgainst(s3, "backup schedule s3://shelf/mail")

	n.Run("backup schedule --recipient " + strings.Fields(string(n.Plain("backup", "key", t.TempDir()+"/key")))[0])
	n.Run("backup schedule --off")
	admin, form := n.Visitor("admin@"+domain), "do=backup-set&hours=24&days=7&weeks=4&months=12&where="+t.TempDir()
	n.Has(admin.Post("/admin/backups", form), "400 ", "scheduled backups are encrypted")
	n.Has(admin.Post("/admin/backups", form+"&plain=1"), "200 ")
}
