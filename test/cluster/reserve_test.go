package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// jsonField returns a text of the JSON object that a command printed.
func jsonField(t *testing.T, out []byte, name string) string {
	t.Helper()
	var fields map[string]any
	if err := json.Unmarshal(out, &fields); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	text, _ := fields[name].(string)
	return text
}

// TestJobsSpareTheReserve has a disk with less room above its reserve than the state takes. Small
// parts of a backup are restored; all that is larger is refused or stopped, and mail is accepted
// throughout.
func TestJobsSpareTheReserve(t *testing.T) {
	t.Parallel()
	disk, backups := harness.SmallDisk(t, "200m"), t.TempDir()
	n := harness.SetUp(t, filepath.Join(disk, "data"))
	n.Flags = []string{"--disk-reserve", "16MiB", "--log-keep", "1MiB", "--log-snapshot", "1MiB",
		"--pack-size", "4MiB", "--housekeeping", "100ms"}
	n.Start()
	t.Cleanup(n.Stop)
	for _, a := range []string{"ann", "bob"} {
		n.Command(password, "account", "add", a+"@"+domain, "--password-stdin")
	}
	for name, bytes := range map[string]string{"small": "100", "large": "5000000"} {
		n.Command("", "database", "add", name, "--dialect", "auto")
		n.Command("", "sql", "-d", name, "-c",
			"CREATE TABLE t (a); INSERT INTO t VALUES (randomblob("+bytes+"))")
	}
	few := harness.MailsTo("bob", 4, 200_000)
	harness.SendAll(t, n.At("smtp"), 2, few[:2])
	harness.SendAll(t, n.At("smtp"), 2, harness.MailsTo("ann", 40, 1_000_000))
	harness.SendAll(t, n.At("smtp"), 2, few[2:])
	n.BackUp(backups)
	leave(t, disk, (16+16+10)<<20) // the reserve, its margin, and some room

	var restored struct{ Messages int }
	out := n.Command("", "restore", backups, "--account", "bob@"+domain)
	if err := json.Unmarshal(out, &restored); err != nil || restored.Messages != len(few) {
		t.Errorf("restored: %s, %v", out, err)
	}
	n.Command("", "restore", backups, "--database", "small", "--as", "again")

	output := filepath.Join(disk, "output")
	for _, args := range [][]string{
		{"restore", backups, "--account", "ann@" + domain},
		{"restore", backups, "--database", "large", "--as", "larger"},
		{"backup", output},
		{"upgrade", "--check", n.Program()},
		{"upgrade", "--check", n.Program(), "--backup", backups},
		{"export", "mbox", output, "--account", "ann@" + domain},
		{"account", "export", "ann@" + domain, output},
	} {
		_, err := n.Try("", args...)
		if err == nil || !strings.Contains(err.Error(), "32 MiB stay free for incoming mail") {
			t.Errorf("%s: %v", args, err)
		}
		if takesNothing(t, n) {
			t.Fatalf("after %s no mail is accepted", args)
		}
		if err := os.RemoveAll(output); err != nil {
			t.Fatal(err)
		}
	}
}
